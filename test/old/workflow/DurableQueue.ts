export * from "effect/workflow/DurableQueue"
