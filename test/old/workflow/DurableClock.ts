export * from "effect/workflow/DurableClock"
