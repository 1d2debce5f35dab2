export * from "effect/workflow/DurableDeferred"
