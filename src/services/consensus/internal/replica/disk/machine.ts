/**
 * A machine whose state is on disk, in the form of a machine in memory. Its state is a reference to the data.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import { Writer } from "../../../../../network/Codec.js"
import { machine } from "../../../StateMachine.js"
import { encodeResult } from "../batch.js"
import type { Machine } from "../machine.js"
import { assertSynchronous } from "../values/synchronous.js"
import { assertReadable } from "../values/validation.js"
import type { Definition } from "./engine.js"
import type { Held } from "./host.js"
import { DiskHost } from "./host.js"

/** Each replica needs a machine of its own. */
export const diskMachine = <T, C, R, CI, RI, C0, R0, CI0, RI0>(
  name: string,
  definition: Definition<T, C, R, CI, RI, C0, R0, CI0, RI0>
): Machine<Held<T>, C, R> => machineOn(new DiskHost<T>(definition.engine), name, definition)

/** The transaction ends when the function returns, so later changes would be lost. */
const assertFinished = (returned: unknown): void => {
  const isPromise = Predicate.isPromiseLike(returned)
  if (isPromise) returned.then(constVoid, constVoid) // its next write throws, which must not end the process
  const isLazy = Effect.isEffect(returned) && !Option.isOption(returned) && !Result.isResult(returned)
  if (isPromise || isLazy || Object.prototype.toString.call(returned) === "[object Generator]") {
    throw new TypeError(
      "a migration must change the data before it returns; it returned a Promise, an Effect or a generator"
    )
  }
}

/** The machines before and after a migration share their state on disk. */
const machineOn = <T, C, R, CI, RI, C0, R0, CI0, RI0>(
  disk: DiskHost<T>,
  name: string,
  { apply, backup, command, migration, minVersion, result, version }: Definition<T, C, R, CI, RI, C0, R0, CI0, RI0>
): Machine<Held<T>, C, R> => {
  assertSynchronous(name, apply)
  const scratch = new Writer()
  const step = migration && {
    ...migration,
    from: machineOn(disk, name, migration.from as Definition<T, C0, R0, CI0, RI0>), // its migration had its own types
    state: (held: Held<T>) => {
      held.write((data) => assertFinished(migration.state(data)))
      return held
    },
    rehearse: disk.rehearse
  }
  const made: Machine<Held<T>, C, R> = machine(name, {
    migration: step,
    command,
    result,
    version,
    minVersion,
    state: disk.codec,
    initial: disk.initial,
    isInitialFixed: true,
    backup,
    apply: (held: Held<T>, one: C, inForce: number, revision: number): readonly [Held<T>, R] => [
      held,
      held.write((data) => {
        const outcome = apply(data, one, inForce, revision)
        // the results are stored with the data, so a wrong one would stop each member at this entry
        scratch.reset()
        encodeResult(made.result, outcome, scratch)
        assertReadable(made.result, scratch, 0)
        return outcome
      })
    ]
  })
  return { ...made, disk }
}
