/**
 * The client with a simulated node. The node gives every possible answer, in any order, and the test checks the results
 * for the caller.
 */
import { describe, expect, it } from "@effect/vitest"
import * as Exit from "effect/Exit"
import type { Codec } from "synod/network/Codec"
import type { Reply, Request } from "synod/protocols/replication/Types"
import type { Outcome } from "synod/services/ReplicatedStateMachine"
import { Unavailable } from "synod/services/ReplicatedStateMachine"
import {
  type Batch,
  Results,
  Thrown,
  type Versioned
} from "../../../../src/services/consensus/internal/replica/batch.js"
import { Client } from "../../../../src/services/consensus/internal/replica/client/Client.js"
import type { ClientOptions, Port } from "../../../../src/services/consensus/internal/replica/client/port.js"

type Asked = {
  readonly request: Request<Batch<string>>
  readonly answer: (reply: Reply<Results<string>> | undefined) => void
}

const text: Codec<string> = {
  encode: (value, writer) => {
    if (value === "unencodable") throw new Error("no")
    writer.string(value)
  },
  decode: (reader) => {
    const value = reader.string()
    return value === "filtered" ? reader.fail("not a word") : value
  }
}

const bench = (options: Partial<ClientOptions> = {}) => {
  const asked: Array<Asked> = []
  const turns: Array<() => void> = []
  const it = {
    now: 0,
    verdict: "accepted" as "accepted" | "overloaded" | "stopped",
    asked,
    ended: [] as Array<string>,
    refusals: (() => undefined) as NonNullable<Port<string, string, string>["refusals"]>,
    turn: () => {
      for (let next = turns.shift(); next !== undefined; next = turns.shift()) next()
    },
    /** The latest request of this kind that the client has sent. */
    last: (tag: Asked["request"]["_tag"]) => asked.filter(({ request }) => request._tag === tag).at(-1)!,
    batches: () =>
      asked.flatMap(({ request }) =>
        request._tag === "Propose" ? [`${request.session}.${request.sequence} ${request.command.commands.join()}`] : []
      ),
    propose: (command: string, timeout?: number) => {
      client.propose(command, (outcome) => it.ended.push(`${command}: ${show(outcome)}`), timeout)
    },
    tick: (to: number) => {
      it.now = to
      client.tick()
      it.turn()
    }
  }
  const client: Client<string, string, string> = new Client<string, string, string>(
    {
      request: (request, answer) => {
        if (it.verdict === "accepted") asked.push({ request, answer })
        return it.verdict
      },
      state: () =>
        ({ applied: 0, machine: { state: "state", revision: 0, version: 1 } satisfies Versioned<string> }) as never,
      now: () => it.now,
      soon: (next) => turns.push(next),
      busy: () => {},
      refusals: () => it.refusals()
    },
    text,
    {
      timeoutMillis: 1_000,
      attemptMillis: 100,
      maxInflight: 2,
      maxBatchCommands: 3,
      maxBatchBytes: 100,
      largestCommand: { bytes: 50, option: "maxCommandBytes" },
      maxPending: 8,
      ...options
    }
  )
  return Object.assign(it, { client })
}

/** A client whose session 7 is open. */
const opened = (options: Partial<ClientOptions> = {}) => {
  const it = bench(options)
  it.propose("first")
  it.turn()
  it.last("OpenSession").answer({ _tag: "SessionOpened", session: 7 })
  it.last("Propose").answer(applied(8, ["done"]))
  it.turn()
  it.ended.length = 0
  it.asked.length = 0
  return it
}

const applied = (index: number, results: ReadonlyArray<string | Thrown>): Reply<Results<string>> => ({
  _tag: "Applied",
  index,
  result: new Results(1, results.length, results)
})

const show = (outcome: Outcome<string>): string =>
  Exit.match(outcome, {
    onSuccess: (value) => value,
    onFailure: ({ reasons }) =>
      reasons.map((one) =>
        one._tag === "Fail"
          ? `${one.error._tag} ${one.error.reason}`
          : one._tag === "Die"
          ? `defect ${String((one.defect as Error).message)}`
          : one._tag
      ).join()
  })

describe("a client whose leader limits the rate of writes", () => {
  const [medium, large] = ["m".repeat(12), "l".repeat(40)]
  /** A batch of 10 bytes is small. The only batch in flight has been refused. */
  const slowed = () => {
    const it = opened({ maxBatchBytes: 640, maxInflight: 1, timeoutMillis: 60_000 })
    it.propose(large)
    it.turn()
    it.last("Propose").answer({ _tag: "Overloaded", forwarded: true })
    return it
  }

  it("sends its smallest commands ahead, and never mixes them with larger ones", () => {
    const it = slowed()
    for (const command of [medium, "eight by", "a", "b"]) it.propose(command)
    it.turn()
    it.propose("c")
    it.asked[0]!.answer(applied(9, ["done"]))
    it.turn()
    it.asked[1]!.answer(applied(10, ["done", "done"]))
    it.turn()
    expect(it.batches()).toEqual([`7.2 ${large}`, "7.3 a,b", `7.4 ${medium},eight by`, "7.5 c"])
    expect(it.last("Propose").request).toMatchObject({ lowest: 4 })
  })

  it("does not overtake a batch so often that its session would drop it", () => {
    const it = slowed()
    for (let i = 0; i < 4_096 && it.client.size === 1; i++) {
      const before = it.asked.length
      it.propose("a")
      it.turn()
      if (it.asked.length > before) it.last("Propose").answer(applied(9 + i, ["done"]))
    }
    expect(it.ended.length).toBeGreaterThan(1_000)
    expect(it.ended.length).toBeLessThan(4_096)
  })

  it("forms its usual batches again when the refusals have ended", () => {
    const it = slowed()
    it.last("Propose").answer(applied(9, ["done"]))
    it.tick(20_000)
    for (const command of [medium, "a"]) it.propose(command)
    it.turn()
    expect(it.batches().at(-1)).toBe(`7.3 ${medium},a`)
  })
})

describe("Client", () => {
  it.each(["OpenSession", "Propose", "Read"] as const)("refusals do not make it wait longer for a lost %s", (tag) => {
    const it = (tag === "Propose" ? opened : bench)({ timeoutMillis: 60_000 })
    if (tag === "Read") it.client.reads.read(() => {}, () => {})
    else it.propose("a")
    it.turn()
    for (let i = 0; i < 10; i++) {
      it.last(tag).answer({ _tag: "NotLeader" } as never)
      it.tick(it.now + 200)
    }
    expect(it.asked.length).toBe(11)
    it.tick(it.now + 100)
    expect(it.asked.length).toBe(12)
  })

  it("opens a session first, and then sends the waiting commands in one batch", () => {
    const it = bench()
    for (const command of ["a", "b"]) it.propose(command)
    it.turn()
    expect(it.asked.map(({ request }) => request._tag)).toEqual(["OpenSession"])
    it.last("OpenSession").answer({ _tag: "SessionOpened", session: 3 })
    expect(it.batches()).toEqual(["3.1 a,b"])
    it.last("Propose").answer(applied(4, ["x", "y"]))
    expect(it.ended).toEqual(["a: x", "b: y"])
  })

  it("law: the size and the number of batches are limited, and each has the lowest sequence that still waits", () => {
    const it = opened()
    for (const command of ["a", "b", "c", "d", "e", "f", "g"]) it.propose(command)
    it.turn()
    expect(it.batches()).toEqual(["7.2 a,b,c", "7.3 d,e,f"])
    const [first, second] = it.asked
    second!.answer(applied(10, ["d", "e", "f"]))
    it.turn()
    expect(it.batches().at(-1)).toBe("7.4 g")
    expect(it.asked.map(({ request }) => request._tag === "Propose" ? request.lowest : 0)).toEqual([2, 2, 2])
    first!.answer(applied(9, ["a", "b", "c"]))
    it.propose("h")
    it.turn()
    expect(it.last("Propose").request).toMatchObject({ sequence: 5, lowest: 4 })
  })

  it("law: short commands overtake long ones, which keep their order", () => {
    const it = opened({ maxInflight: 4, maxPending: 100 })
    const long = Array.from({ length: 12 }, (_, i) => `${i} `.padEnd(40, "x"))
    for (const command of [...long, "short"]) it.propose(command)
    it.turn()
    expect(it.batches()).toEqual([
      `7.2 short`,
      `7.3 ${long[0]},${long[1]}`,
      `7.4 ${long[2]},${long[3]}`,
      `7.5 ${long[4]},${long[5]}`
    ])
    it.asked[0]!.answer(applied(9, ["short"]))
    it.propose("later")
    it.turn()
    expect(it.batches().at(-1)).toBe("7.6 later")
    for (let i = 1; i < it.asked.length; i++) {
      const { answer, request } = it.asked[i]!
      if (request._tag === "Propose") answer(applied(9 + i, request.command.commands.map(() => "done")))
      it.turn()
    }
    expect(it.ended.filter((line) => line.includes("x"))).toEqual(long.map((command) => `${command}: done`))
  })

  it("up to four long commands share a larger batch, which counts as several", () => {
    const it = opened({ maxInflight: 8, maxBatchCommands: 100, maxLongBatchBytes: 400, maxPending: 100 })
    for (let i = 0; i < 30; i++) it.propose(`${i} `.padEnd(40, "x"))
    for (let i = 0; i < 12; i++) it.propose(`${i} `.padEnd(9, "y"))
    it.turn()
    expect(it.asked.map(({ request }) => request._tag === "Propose" && request.command.size)).toEqual([
      10,
      4,
      2,
      4,
      4,
      4
    ])
  })

  it("law: a retry has the same sequence, and the first answer to any attempt ends the command", () => {
    const it = opened()
    it.propose("a")
    it.turn()
    it.tick(100)
    it.tick(300)
    expect(it.batches()).toEqual(["7.2 a", "7.2 a", "7.2 a"])
    it.asked[0]!.answer(applied(9, ["once"]))
    it.asked[2]!.answer(applied(9, ["once"]))
    expect(it.ended).toEqual(["a: once"])
    expect(it.client.counters.retries).toBe(2)
  })

  it("law: the delay before the next attempt depends on the response time, has limits, and doubles with each attempt", () => {
    const it = bench({ attemptMillis: 1_000, timeoutMillis: 60_000 })
    /**
     * Returns the delay before each attempt of a command in milliseconds, if the last answer arrives after `latency`.
     */
    const attempts = (count: number, latency: number) => {
      const begun = it.now
      it.asked.length = 0
      it.propose("a")
      it.turn()
      const times = [0]
      while (times.length < count) {
        it.tick(it.now + 1)
        if (it.asked.length > times.length) times.push(it.now - begun)
      }
      it.now += latency
      it.last("Propose").answer(applied(9, ["done"]))
      return times
    }
    it.propose("first")
    it.turn()
    it.last("OpenSession").answer({ _tag: "SessionOpened", session: 7 })
    it.last("Propose").answer(applied(8, ["done"]))
    for (let i = 0; i < 50; i++) attempts(1, 2)
    expect(attempts(3, 2)).toEqual([0, 125, 375])
    for (let i = 0; i < 50; i++) attempts(1, 400)
    const [, second, third] = attempts(3, 400)
    expect(second).toBeGreaterThan(400)
    expect(Math.abs(third! - 3 * second!)).toBeLessThan(3) // ticks are whole milliseconds
    for (let i = 0; i < 50; i++) attempts(1, 5_000)
    expect(attempts(3, 2)).toEqual([0, 1_000, 3_000])
  })

  it("law: if this node refuses every attempt, the command fails with Unavailable", () => {
    const it = opened()
    it.propose("a")
    it.turn()
    for (let now = 0; now <= 1_100; now += 50) {
      it.asked.splice(0).forEach(({ answer }) => answer({ _tag: "NotLeader", leader: undefined }))
      it.tick(now)
    }
    expect(it.ended).toEqual(["a: Unavailable NoLeader"])
  })

  it("a command that expires behind others is Overloaded while the leader answers them", () => {
    const it = opened()
    for (const command of ["a", "b", "c"]) {
      it.propose(command)
      it.turn()
    }
    it.asked[0]!.answer(applied(12, ["ok"]))
    it.turn()
    it.propose("soon", 50)
    it.propose("later", 500)
    for (const now of [50, 500]) it.tick(now)
    expect(it.ended.slice(1)).toEqual(["soon: Unavailable Overloaded", "later: Unavailable NoLeader"])
  })

  it("law: if one attempt was not certainly refused, the command fails with OutcomeUnknown", () => {
    for (
      const reply of [
        undefined,
        { _tag: "LeadershipLost" },
        { _tag: "NotLeader", leader: undefined, forwarded: true }
      ] as const
    ) {
      const it = opened()
      it.propose("a")
      it.turn()
      it.asked[0]!.answer(reply)
      for (let now = 50; now <= 1_100; now += 50) {
        it.tick(now)
        it.asked.splice(1).forEach(({ answer }) => answer({ _tag: "NotLeader", leader: undefined }))
      }
      expect(it.ended).toEqual(["a: OutcomeUnknown Deadline"])
    }
  })

  it("law: a command that failed with Unavailable is removed from its batch, and not sent again", () => {
    const it = opened()
    it.propose("short", 100)
    it.propose("long", 10_000)
    it.turn()
    it.asked[0]!.answer({ _tag: "NotLeader", leader: undefined })
    it.verdict = "overloaded"
    it.tick(150)
    expect(it.ended).toEqual(["short: Unavailable NoLeader"])
    it.verdict = "accepted"
    it.tick(1_000)
    expect(it.batches()).toEqual(["7.2 short,long", "7.2 long"])
    it.last("Propose").answer(applied(12, ["ok"]))
    expect(it.ended[1]).toBe("long: ok")
  })

  it("law: a command with an unknown outcome stays in its batch, so that the other answers keep their positions", () => {
    const it = opened()
    it.propose("short", 100)
    it.propose("long", 10_000)
    it.turn()
    it.tick(150)
    expect(it.ended).toEqual(["short: OutcomeUnknown Deadline"])
    it.last("Propose").answer(applied(12, ["late", "ok"]))
    expect(it.ended).toEqual(["short: OutcomeUnknown Deadline", "long: ok"])
  })

  it("law: an expired session is replaced, and commands that were certainly not executed are sent again in the new one", () => {
    const it = opened()
    it.propose("a")
    it.turn()
    it.asked[0]!.answer({ _tag: "SessionExpired" })
    it.turn()
    it.last("OpenSession").answer({ _tag: "SessionOpened", session: 50 })
    expect(it.batches()).toEqual(["7.2 a", "50.1 a"])
    it.last("Propose").answer(applied(51, ["ok"]))
    expect(it.ended).toEqual(["a: ok"])
  })

  it("law: a session that expires while another attempt is open leaves the outcome unknown", () => {
    const it = opened()
    it.propose("a")
    it.turn()
    it.tick(100)
    it.asked[1]!.answer({ _tag: "SessionExpired" })
    expect(it.ended).toEqual(["a: OutcomeUnknown SessionExpired"])
  })

  it("a command that no member could decode is the caller's defect, and does not enter the log", () => {
    const it = opened()
    for (const command of ["a", "filtered", "b"]) it.propose(command)
    it.turn()
    expect(it.batches()).toEqual(["7.2 a,b"])
    expect(it.ended).toEqual([
      "filtered: defect the value does not satisfy its Schema: not a word; nothing was executed"
    ])
  })

  it("a throw in apply and a value without an encoding are the caller's defects, and a command that is too large is refused", () => {
    const it = opened()
    it.propose("a")
    it.propose("unencodable")
    it.propose("x".repeat(60))
    it.propose("b")
    it.turn()
    expect(it.batches()).toEqual(["7.2 a,b"])
    it.asked[0]!.answer(applied(9, [new Thrown("bad"), "ok"]))
    expect(it.ended).toEqual([
      "unencodable: defect no",
      `${"x".repeat(60)}: Unavailable TooLarge`,
      "a: defect apply threw: bad",
      "b: ok"
    ])
  })

  it("law: a command that a voter cannot read is refused before it is handed over, and leaves the others of its batch alone", () => {
    const it = opened()
    it.refusals = () => (command) =>
      command.string() === "new" ? new Unavailable({ reason: "Unsupported", detail: "c is old" }) : undefined
    for (const command of ["a", "new", "b"]) it.propose(command)
    it.turn()
    expect(it.ended).toEqual(["new: Unavailable Unsupported"])
    expect(it.batches()).toEqual(["7.2 a,b"])
    it.refusals = () => undefined
    it.propose("new")
    it.turn()
    expect(it.batches()).toEqual(["7.2 a,b", "7.3 new"])
  })

  it("law: above its limit it refuses commands immediately", () => {
    const it = opened({ maxPending: 2 })
    for (const command of ["a", "b", "c"]) it.propose(command)
    expect(it.ended).toEqual(["c: Unavailable Overloaded"])
  })

  it("law: every caller gets an outcome, and it is correct", () => {
    const it = opened()
    for (const command of ["a", "b", "c", "d", "e", "f", "g"]) it.propose(command)
    it.turn()
    it.asked[1]!.answer({ _tag: "NotLeader", leader: undefined })
    it.client.reads.read((state) => state, (exit) => it.ended.push(`read: ${Exit.isFailure(exit)}`))
    it.client.stop()
    it.propose("late")
    expect(it.ended).toEqual([
      ..."abc".split("").map((command) => `${command}: OutcomeUnknown Stopped`),
      ..."defg".split("").map((command) => `${command}: Unavailable Stopped`),
      "read: true",
      "late: Unavailable Stopped"
    ])
    expect(it.client.size).toBe(0)
  })

  it("law: simultaneous reads are confirmed by one round, and later ones by the next", () => {
    const it = opened()
    const seen: Array<number> = []
    const read = (n: number) => it.client.reads.read(() => n, () => seen.push(n))
    for (const n of [1, 2, 3]) read(n)
    it.turn()
    read(4)
    it.turn()
    expect(it.asked.map(({ request }) => request._tag)).toEqual(["Read", "Read"])
    it.asked[0]!.answer({ _tag: "Readable", index: 0 })
    expect(seen).toEqual([1, 2, 3])
    it.asked[1]!.answer({ _tag: "Readable", index: 0 })
    expect(seen).toEqual([1, 2, 3, 4])
  })
})
