/** A node follows the grants of locks for as long as it runs. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { Compacted, machine, Unavailable } from "synod/services/ReplicatedStateMachine"
import { sole } from "../../../src/services/consensus/internal/replica/soleReplica.js"
import { local } from "../../../src/services/lock/internal/client.js"
import { definition } from "../../../src/services/lock/internal/machine.js"
import { going } from "../../virtualTime.js"

it.effect("a node that has fallen behind follows the log again, also if its first reads of the state are refused", () =>
  going(
    Effect.scoped(Effect.gen(function*() {
      const replica = sole(machine("locks", definition))
      let watches = 0
      let refusals = 0
      yield* local({
        ...replica,
        unsafeWatch: (from, onApplied, onEnd) => {
          if (++watches > 1) return replica.unsafeWatch(from, onApplied, onEnd)
          onEnd(new Compacted({ wanted: 1, floor: 1 }))
          return () => {}
        },
        read: (select, options) =>
          Effect.suspend(() =>
            watches === 1 && ++refusals <= 2 ? new Unavailable({ reason: "Overloaded" }) : replica.read(select, options)
          )
      })
      yield* Effect.sleep(500)
      expect(watches).toBe(2)
    })),
    50
  ))
