/**
 * A machine whose state is on disk, in the form of a machine in memory. Its state is a reference to the data.
 *
 * @internal
 */
import { Writer } from "../../network/Codec.js"
import type { Definition } from "../DiskState.js"
import type { Machine } from "../StateMachine.js"
import { machine } from "../StateMachine.js"
import { encodeResult } from "./batch.js"
import type { Held } from "./diskHost.js"
import { DiskHost } from "./diskHost.js"
import { assertReadable } from "./readable.js"

/** Each replica needs a machine of its own. */
export const diskMachine = <T, C, R, CI, RI>(
  name: string,
  { apply, command, engine, result, version }: Definition<T, C, R, CI, RI>
): Machine<Held<T>, C, R> => {
  const disk = new DiskHost<T>(engine)
  const scratch = new Writer()
  const made: Machine<Held<T>, C, R> = machine(name, {
    command,
    result,
    version,
    state: disk.codec,
    initial: disk.initial,
    isInitialFixed: true,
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
