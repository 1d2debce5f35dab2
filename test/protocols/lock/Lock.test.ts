import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import * as Canonical from "synod/core/Canonical"
import type { Command, Owner, State } from "synod/protocols/lock/index"
import {
  apply,
  applyAll,
  exclusive,
  fits,
  initial,
  permits,
  shared,
  successorOf,
  tokenOf
} from "synod/protocols/lock/index"
import { scaled } from "../../scale.js"
import { Script } from "./script.js"

const three = () => {
  const it = new Script()
  const session = it.open()
  const [a, b, c] = ["a", "b", "c"].map((holder): Owner => ({ session, holder }))
  return { it, session, a: a!, b: b!, c: c! }
}

describe("the lock machine", () => {
  it.each(["at once", "behind a writer"])(
    "law: readers that enter %s do not read the holds of earlier ones",
    (when) => {
      /** Counts how often the machine reads the first reader's mode, or a field of its hold. */
      const readsBeside = (readers: number): number => {
        const { a, it, session } = three()
        let reads = 0
        const counted = <A extends object>(value: A): A =>
          new Proxy(value, {
            get: (target, key) => {
              reads++
              return Reflect.get(target, key)
            }
          })
        const owners = Array.from({ length: readers }, (_, n): Owner => ({ session, holder: `reader ${n}` }))
        if (when === "behind a writer") it.acquire(a, "x")
        it.acquire(owners[0]!, "x", { mode: counted(shared) })
        const { holds, queue } = it.state.locks.get("x")!
        it.state = { ...it.state, locks: it.state.locks.set("x", { holds: holds.map(counted), queue }) }
        for (const owner of owners.slice(1)) it.acquire(owner, "x", { mode: shared })
        it.release(a)
        expect(it.state.locks.get("x")?.holds).toHaveLength(readers)
        return reads
      }
      expect(readsBeside(200)).toBe(readsBeside(20))
    }
  )

  it("law: release and the next grant are one step, in the order of the log", () => {
    const { a, b, c, it } = three()
    expect(it.acquire(a, "x")).toBe("x x1")
    expect(it.acquire(b, "x")).toBe("behind 0")
    expect(it.acquire(c, "x")).toBe("behind 1")
    expect(it.release(a)).toBe("freed x, b enters")
    expect(it.acquire(a, "x")).toBe("behind 1")
    expect(it.release(b)).toBe("freed x, c enters")
    expect(it.release(c)).toBe("freed x, a enters")
  })

  it("law: an owner that acquires the lock again gets the same token, and must release it as often", () => {
    const { a, b, it } = three()
    it.acquire(a, "x")
    const first = it.last.answer
    it.acquire(b, "x")
    expect(it.acquire(a, "x")).toBe("x x2")
    expect(it.last.answer).toMatchObject({ grants: [{ at: first._tag === "Granted" ? first.grants[0]!.at : -1 }] })
    expect(it.release(a)).toBe("freed")
    expect(it.release(a)).toBe("freed x, b enters")
    expect(it.acquire(a, "y", { maxHolds: 1 })).toBe("y x1")
    expect(it.acquire(a, "y", { maxHolds: 1 })).toBe("HoldLimit")
  })

  it("law: two clients of one node exclude each other, and so do two incarnations of a node", () => {
    const { a, b, it } = three()
    it.acquire(a, "x")
    expect(it.acquire(b, "x")).toBe("behind 0")
    const restarted = { session: it.open(), holder: "a" }
    expect(it.acquire(restarted, "x")).toBe("behind 1")
    it.release(restarted)
    expect(it.release({ ...a, session: restarted.session }, 1)).toBe("freed")
    expect(it.state.locks.get("x")?.holds).toHaveLength(1)
  })

  it("law: a client that gives up leaves the queue, or learns that it already has the lock", () => {
    const { a, b, c, it } = three()
    it.acquire(a, "x")
    it.acquire(b, "x")
    it.acquire(c, "x")
    expect(it.cancel(b)).toBe("Cancelled")
    expect(it.release(a)).toBe("freed x, c enters")
    expect(it.cancel(c)).toBe("x x1")
    expect(it.release(c)).toBe("freed x")
  })

  it("law: a try never waits", () => {
    const { a, b, it } = three()
    expect(it.acquire(a, "x", { isTry: true })).toBe("x x1")
    expect(it.acquire(b, "x", { isTry: true })).toBe("Busy")
    expect(it.state.locks.get("x")?.queue).toEqual([])
  })

  it("law: readers share the lock, and none overtakes a waiting writer", () => {
    const { a, b, c, it, session } = three()
    const d = { session, holder: "d" }
    const e = { session, holder: "e" }
    it.acquire(a, "x", { mode: shared })
    expect(it.acquire(b, "x", { mode: shared })).toBe("x x1")
    it.acquire(c, "x")
    expect(it.acquire(d, "x", { mode: shared })).toBe("behind 1")
    it.acquire(e, "x", { mode: shared })
    expect(it.acquire(a, "x", { mode: shared })).toBe("x x2") // it holds the lock, so waiting would be a deadlock
    it.release(a)
    it.release(a)
    expect(it.release(b)).toBe("freed x, c enters")
    expect(it.release(c)).toBe("freed x, d enters, e enters")
    const [first, second] = it.last.woken.map(({ grants }) => tokenOf(grants[0]!))
    expect(second! > first!).toBe(true)
  })

  it("law: a writer can change its hold to a shared one, which admits readers; a reader cannot become a writer", () => {
    const { a, b, it } = three()
    const writing = it.wish(a, "x")
    it.run(writing)
    it.acquire(a, "x", { mode: shared })
    it.acquire(b, "x", { mode: shared })
    expect(it.release(a, writing.seq)).toBe("freed, b enters")
    expect(it.acquire(a, "x")).toBe("deadlock of a")
  })

  it("law: a semaphore grants permits in the order of the requests, and counts those of one owner", () => {
    const { a, b, c, it } = three()
    const of = (units: number) => ({ mode: permits(units, 3) })
    it.acquire(a, "x", of(2))
    expect(it.acquire(b, "x", of(3))).toBe("behind 0")
    expect(it.acquire(c, "x", of(1))).toBe("behind 1") // there is one left, and b was first
    expect(it.cancel(b)).toBe("Cancelled, c enters")
    expect(it.acquire(a, "x", of(2))).toBe("deadlock of a") // it has two of the three
    expect(it.acquire(c, "x", of(2))).toBe("behind 0") // a may leave
    expect(it.release(a)).toBe("freed x, c enters")
    expect(() => permits(4, 3)).toThrow(RangeError)
  })

  it("law: a request for several names gets all or none, and two such requests never wait for each other", () => {
    const { a, b, c, it } = three()
    it.acquire(c, "y")
    expect(it.acquire(a, ["x", "y"])).toBe("behind 0")
    expect(it.acquire(b, ["y", "x"])).toBe("behind 1")
    expect(it.acquire(b, ["x", "z"], { isTry: true })).toBe("Busy")
    expect(it.state.locks.has("z")).toBe(false)
    expect(it.release(c)).toBe("freed y, a enters")
    expect(it.release(a)).toBe("freed x,y, b enters")
    expect(it.release(b)).toBe("freed y,x")
    expect(it.state.locks.size).toBe(0)
  })

  it("law: the request that closes a cycle is refused, and names the clients in it", () => {
    const { a, b, c, it } = three()
    it.acquire(a, "x")
    it.acquire(b, "y")
    it.acquire(c, "z")
    it.acquire(a, "y")
    it.acquire(b, "z")
    expect(it.acquire(c, "x")).toBe("deadlock of c,a,b")
    expect(it.release(c)).toBe("freed z, b enters")
  })

  it("law: two requests of one owner do not wait for each other", () => {
    const { a, b, c, it } = three()
    it.acquire(a, "x")
    it.acquire(b, "x")
    it.acquire(c, "x")
    expect(it.acquire(b, "x")).toBe("behind 2")
    expect(it.release(a)).toBe("freed x, b enters, b enters")
  })

  it("law: a repeated command gets the same answer, and a late one has no effect", () => {
    const { a, b, it } = three()
    const first = it.wish(a, "x")
    expect(it.run(first)).toBe("x x1")
    expect(it.run(first)).toBe("x x1")
    const refused = it.wish(b, "x", { isTry: true })
    expect(it.run(refused)).toBe("Busy")
    it.release(a, first.seq)
    expect(it.run(refused)).toBe("Busy")
    expect(it.run(first)).toBe("Gone")
    it.acquire(a, "x")
    expect(it.release(a, first.seq)).toBe("freed")
    expect(it.run(first)).toBe("Gone")
    expect(it.state.locks.get("x")?.holds).toHaveLength(1)
    const late = it.wish(b, "x")
    it.cancel(b, late.seq) // its Acquire was delayed, and arrives afterwards
    expect(it.run(late)).toBe("Gone")
  })

  it("law: the end of a session ends all its holds and requests, and only the keeper of this epoch can end it", () => {
    const { a, b, it, session } = three()
    const other = { session: it.open(), holder: "a" }
    it.run({ _tag: "Keep", node: "n" })
    const { epoch } = it.state
    it.acquire(a, "x")
    it.acquire(b, "x")
    it.acquire(other, "x")
    it.run({ _tag: "Keep", node: "m" })
    expect(it.run({ _tag: "Expire", session, epoch })).toBe("Ended")
    expect(it.state.sessions.size).toBe(2)
    expect(it.run({ _tag: "Expire", session, epoch: it.state.epoch })).toBe("Ended, a enters")
    expect(it.acquire(a, "x")).toBe("NoSession")
  })

  it("law: a client that leaves knows its successor and the successor's token, in any state after it asked; a release may arrive before the one that grants the lock", () => {
    const { a, b, c, it, session } = three()
    const next = (at: number, state = it.state) => successorOf(state, { name: "x", at, holds: 1 })
    it.acquire(a, "x")
    const entered = it.state.revision
    expect(next(entered)).toBeUndefined()
    it.acquire(b, "x")
    const behind = it.state
    it.acquire(c, "x")
    const told = next(entered)
    expect(told).toMatchObject({ session, holder: "b", grants: [{ at: entered + 1 }] })
    expect(next(entered, behind)).toEqual(told)
    const last = next(entered + 1)
    expect(it.release(b)).toBe("freed")
    expect(it.release(a)).toBe("freed x, c enters")
    expect(it.last.woken).toEqual([last])
    it.acquire(b, "x")
    expect(next(entered)).toBeUndefined() // c is inside
    it.acquire(a, ["x", "y"])
    it.release(b)
    expect(next(entered + 2)).toBeUndefined() // the log assigns y
  })

  it("law: a free lock takes no space, and its next token is still larger", () => {
    const { a, it } = three()
    it.acquire(a, "x")
    const before = it.last.answer
    it.release(a)
    expect(it.state.locks.size).toBe(0)
    expect(it.state.sessions.get(String(a.session))?.owners.size).toBe(0)
    it.acquire(a, "x")
    const after = it.last.answer
    if (before._tag !== "Granted" || after._tag !== "Granted") throw new Error("not granted")
    expect(tokenOf(after.grants[0]!) > tokenOf(before.grants[0]!)).toBe(true)
  })
})

const names = ["x", "y", "z"]
const modes = [exclusive, shared, permits(1, 2), permits(2, 2)]
const command: FastCheck.Arbitrary<(step: number) => Command> = FastCheck.record({
  kind: FastCheck.integer({ min: 0, max: 11 }),
  session: FastCheck.integer({ min: 1, max: 3 }),
  holder: FastCheck.constantFrom("a", "b"),
  back: FastCheck.integer({ min: 0, max: 8 }),
  names: FastCheck.uniqueArray(FastCheck.constantFrom(...names), { minLength: 1, maxLength: 2 }),
  mode: FastCheck.constantFrom(...modes),
  isTry: FastCheck.boolean()
}).map(({ back, holder, isTry, kind, mode, names, session }) => (step) => {
  const about = { session, holder, seq: Math.max(0, step - back), floor: Math.max(0, step - 6) }
  if (kind < 6) return { _tag: "Acquire", ...about, seq: step, names, mode, isTry: isTry && kind < 2, maxHolds: 3 }
  if (kind < 9) return { _tag: "Release", ...about }
  if (kind < 11) return { _tag: "Cancel", ...about }
  return isTry ? { _tag: "Close", session } : { _tag: "Open", node: "n", lease: 1 }
})

/** The invariants of every state. */
const judge = (state: State): void => {
  for (const [name, { holds, queue }] of state.locks) {
    expect(holds.length + queue.length, "forgotten names").toBeGreaterThan(0)
    const [head] = queue
    if (head !== undefined) expect(fits(holds, head.mode), `the head of ${name} was left waiting`).toBe(false)
    for (const { holder, requests, session } of holds) {
      const live = state.sessions.get(String(session))?.owners.get(holder)?.map(({ seq }) => seq) ?? []
      expect(live).toEqual(expect.arrayContaining(requests.map(({ seq }) => seq)))
    }
    const writers = holds.filter(({ requests }) => requests.some(({ mode }) => mode === exclusive))
    if (writers.length > 0) expect(holds.length, "exclusion").toBe(1)
    expect(queue.map(({ at }) => at), "the order of the log").toEqual(
      queue.map(({ at }) => at).toSorted((a, b) => a - b)
    )
  }
  for (const [, { owners }] of state.sessions) {
    for (const [, requests] of owners) {
      for (const { names, seq, waits } of requests) {
        const queued = names.filter((name) => state.locks.get(name)?.queue.some((one) => one.seq === seq))
        expect(queued.length).toBe(waits)
      }
    }
  }
}

describe("the lock machine under any commands", () => {
  it("keeps its invariants, answers a batch like single commands, and grants increasing tokens", async () => {
    await FastCheck.assert(
      FastCheck.property(FastCheck.array(command, { maxLength: 60 }), (makes) => {
        const commands = makes.map((make, i) => make(i))
        const opened = ["p", "q", "r"].map((node): Command => ({ _tag: "Open", node, lease: 1 }))
        let state = applyAll(initial, opened)[0]
        const start = state
        const tokens = new Map<string, bigint>()
        for (const one of commands) {
          const [next] = apply(state, one)
          for (const [name, { holds }] of next.locks) {
            for (const hold of holds) {
              if (state.locks.get(name)?.holds.some(({ at }) => at === hold.at) === true) continue
              expect(tokenOf(hold) > (tokens.get(name) ?? 0n)).toBe(true)
              tokens.set(name, tokenOf(hold))
            }
          }
          judge(next)
          state = next
        }
        expect(Canonical.encode(applyAll(start, commands)[0])).toBe(Canonical.encode(state))
      }),
      { numRuns: scaled(300), seed: 7 }
    )
  })
})
