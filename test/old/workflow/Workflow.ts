import { Workflow } from "../workflow.js"

export * from "effect/workflow/Workflow"

export const { make } = Workflow
