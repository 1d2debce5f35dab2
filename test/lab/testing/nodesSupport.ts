import { Cause, Effect, Exit, type Scope } from "effect"
import * as Deterministic from "synod/lab/testing/Deterministic"

/** Runs a program under one seed, and returns its result. Throws its failure. */
export const simulate = async <A, E>(program: Effect.Effect<A, E, Scope.Scope>, seed = 1, options = {}): Promise<A> => {
  const { exit } = await Effect.runPromise(Deterministic.run(program, { seed, ...options }))
  if (Exit.isFailure(exit)) throw new Error(`seed ${seed}: ${Cause.pretty(exit.cause)}`)
  return exit.value
}

/** Runs a program under one seed, and returns the messages of its failure, or "passed". */
export const failureOf = async <A, E>(program: Effect.Effect<A, E, Scope.Scope>, seed = 1): Promise<string> => {
  const { exit } = await Effect.runPromise(Deterministic.run(program, { seed }))
  return Exit.isFailure(exit) ? Cause.prettyErrors(exit.cause).map(({ message }) => message).join("\n") : "passed"
}
