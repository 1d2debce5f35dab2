/**
 * A snapshot contains everything that later answers depend on: queues, holds, sessions, and the answers to repeated
 * commands.
 */
import { describe, expect, it } from "@effect/vitest"
import * as Canonical from "synod/core/Canonical"
import * as Choice from "synod/core/Choice"
import { decodeSync, encodeSync } from "synod/network/Codec"
import type { Command, Result, State } from "synod/protocols/lock/index"
import { apply, exclusive, shared } from "synod/protocols/lock/index"
import { machine } from "synod/services/ReplicatedStateMachine"
import { definition } from "../../../src/services/lock/internal/machine.js"
import { scaled } from "../../scale.js"

const { command, initial, result, state } = machine("locks", definition)

/** Commands of three sessions, the first ones of which open them. */
const random = (seed: number): ReadonlyArray<Command> => {
  const choice = Choice.random(seed)
  return Array.from({ length: 60 }, (_, i): Command => {
    if (i < 3) return { _tag: "Open", node: `n${i}`, lease: 1_000 }
    const about = { session: 1 + choice.below(3, "session"), holder: `h${choice.below(2, "holder")}` }
    const seq = Math.max(1, i - choice.below(9, "back"))
    const kind = choice.below(20, "kind")
    if (kind < 11) {
      const names = choice.below(3, "names") === 0 ? ["x", "y"] : ["x"]
      const mode = choice.below(3, "mode") === 0 ? shared : exclusive
      return { _tag: "Acquire", ...about, seq, floor: 1, names, mode, isTry: kind < 2, maxHolds: 3 }
    }
    if (kind < 18) return { _tag: kind < 15 ? "Release" : "Cancel", ...about, seq, floor: 1 }
    return kind === 18 ? { _tag: "Keep", node: "n1" } : { _tag: "Close", session: about.session }
  })
}

describe("the lock machine on the wire", () => {
  it("law: a replica that starts from a snapshot gives the same answers to later commands", () => {
    const tags = new Set<string>()
    for (let seed = 1; seed <= scaled(25); seed++) {
      let kept: State = initial
      let restored: State = initial
      for (const one of random(seed)) {
        restored = decodeSync(state, encodeSync(state, restored))
        const sent = decodeSync(command, encodeSync(command, one))
        const [next, answer]: readonly [State, Result] = apply(kept, one)
        const [again, same] = apply(restored, sent)
        expect(decodeSync(result, encodeSync(result, same))).toEqual(answer)
        expect(Canonical.encode(again)).toBe(Canonical.encode(next))
        tags.add(answer.answer._tag)
        kept = next
        restored = again
      }
    }
    expect(tags.size).toBeGreaterThanOrEqual(11)
  })
})
