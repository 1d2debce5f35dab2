import * as Effect from "effect/Effect"
import * as Statement from "effect/sql/Statement"

export * from "effect/sql/Statement"

export const withTransformer = (self, transformer) =>
  Effect.provideService(self, Statement.CurrentTransformer, transformer)
