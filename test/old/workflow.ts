import { Workflow as Plain } from "effect/workflow"

export * from "effect/workflow"

export const Workflow = { ...Plain, make: ({ name, ...options }) => Plain.make(name, options) }
