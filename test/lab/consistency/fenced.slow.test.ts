import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import { type Event, fromEvents, type History, MalformedHistory } from "synod/lab/consistency/History"
import { check, checkWith, type Result } from "synod/lab/consistency/Linearizability"
import { fencedLock, type LockInput } from "synod/lab/consistency/Locks"
import type { Value } from "synod/lab/consistency/Specification"
import { scaled, sized } from "../../scale.js"
import { historyOf, verify } from "./bruteForce.js"

const lock = fencedLock()

const made = (events: ReadonlyArray<Event<LockInput, Value>>): History<LockInput, Value> => {
  const history = fromEvents(events)
  if (history instanceof MalformedHistory) throw history
  return history
}

/**
 * Makes each client a holder. After an unknown outcome it continues as a new holder, or as the same one, which is
 * decided by the search.
 */
const owned = ({ events }: History<LockInput, Value>, isRenamed: boolean): History<LockInput, Value> =>
  made(events.map((event) =>
    event.type === "invoke"
      ? { ...event, input: { ...event.input, holder: String(isRenamed ? event.process : Number(event.process) % 10) } }
      : event
  ))

const histories = FastCheck.tuple(
  historyOf<LockInput>(
    FastCheck.constantFrom<LockInput>(
      { _tag: "Acquire", key: "m", holder: "" },
      { _tag: "Release", key: "m", holder: "" }
    ),
    ({ _tag }) =>
      _tag === "Acquire" ? [1, 1, 2, 2, 3, 4, false, false] : [true, true, true, true, null, null, null, false],
    8
  ),
  FastCheck.boolean()
).map(([history, isRenamed]) => owned(history, isRenamed))

describe("the check of fenced locks without a search agrees with the search", () => {
  it("on small histories: same verdict, same prefix, and a valid order", async () => {
    const seen: Array<Result["verdict"]> = []
    await FastCheck.assert(
      FastCheck.property(histories, (history) => {
        const short = check(lock, history)
        const searched = checkWith("pure-in-every-state", lock, history, {})
        seen.push(short.verdict)
        expect(short.verdict).toBe(searched.verdict)
        if (short.verdict === "consistent" && short.linearization !== undefined) {
          expect(verify(lock, history, short.linearization)).toBe(true)
        }
        if (short.verdict === "inconsistent" && searched.verdict === "inconsistent") {
          expect([short.longestPrefix, short.blocked]).toEqual([searched.longestPrefix, searched.blocked])
          if (short.linearization !== undefined) {
            expect(verify(lock, history, short.linearization, short.longestPrefix)).toBe(true)
          }
        }
      }),
      { numRuns: scaled(1_000, 6_000), seed: 20261217 }
    )
    const consistent = seen.filter((verdict) => verdict === "consistent").length
    expect(consistent).toBeGreaterThan(sized(100, 600))
    expect(consistent).toBeLessThan(scaled(900, 5_400))
  })

  /**
   * Clients take the lock in turn. The next one calls before the current holder has left. In the entry `broken` it also
   * enters before that.
   */
  const turns = (entries: number, broken?: number): History<LockInput, Value> => {
    const events: Array<Event<LockInput, Value>> = []
    const input = (_tag: LockInput["_tag"], client: number): LockInput => ({ _tag, key: "m", holder: `h${client}` })
    events.push({ type: "invoke", process: 0, input: input("Acquire", 0) })
    for (let entry = 0; entry < entries; entry++) {
      const client = entry % 16
      const next = (entry + 1) % 16
      if (entry !== broken) events.push({ type: "ok", process: client, output: entry + 1 })
      if (entry + 1 < entries) events.push({ type: "invoke", process: next, input: input("Acquire", next) })
      if (entry + 1 === broken) events.push({ type: "ok", process: next, output: broken + 1 })
      events.push({ type: "invoke", process: client, input: input("Release", client) })
      events.push({ type: "ok", process: client, output: true })
    }
    return made(events)
  }

  it("the operations of a long history take one step each", () => {
    const history = turns(sized(10_000, 500_000))
    const result = check(lock, history)
    expect(result).toMatchObject({ verdict: "consistent", steps: sized(20_000, 1_000_000) })
  })

  it("reports the second holder if two hold the lock at once", () => {
    expect(check(lock, turns(50_000, 30_000))).toMatchObject({
      verdict: "inconsistent",
      steps: 100_000,
      blocked: 59_999
    })
  })
})
