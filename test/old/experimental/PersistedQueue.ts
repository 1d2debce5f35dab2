export * from "effect/persistence/PersistedQueue"
