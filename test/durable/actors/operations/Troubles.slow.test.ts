import { Effect, Latch, Schedule, Schema } from "effect"
import { DurableActors, Supervision } from "synod"
import { overviewLines } from "synod/cli/internal/actors/views"
import { Overview } from "synod/cluster/contract/actors/data"
import { problemsOf } from "synod/cluster/contract/actors/problems"
import { textOf } from "synod/durable/actors/internal/errors"
import { actorKey, partitionOf } from "synod/durable/actors/internal/rows/rowKeys"
import { describe, expect } from "vitest"
import {
  call,
  deadLetters,
  mail,
  message,
  metric,
  notes,
  outcomeOf,
  post,
  puppet,
  range,
  request,
  story,
  together,
  work
} from "../stage.js"
import { operatorAt } from "./operator.js"

const x = { type: "Shop", id: "x" }
const down = () => Effect.die(new Error("a service is down"))

const relaxed = { order: "relaxed" }

const shop = (scripts = {}, options = {}) => {
  const Shop = puppet("Shop", {
    down,
    send: (self, text) => self.send(Shop, "x", message(text)),
    slow: (_, millis) => Effect.sleep(Number(millis)),
    remind: (self, text) => self.remind("r", { after: 100 }, message(text)),
    run: (self, text) => self.run(work(text)),
    ...scripts
  }, options)
  return Shop
}

const reportAfter = (node, millis) => Effect.delay(operatorAt(node).report(), millis)

const problemsIn = (overview) => problemsOf({ overview }).map(({ text }) => text)
const problemsAt = (node) => Effect.map(operatorAt(node).overview(), problemsIn)

/** Looks twice a second. Each look must list x, with an age that is at least the time since `since` seconds ago. */
const staysListed = function*(node, since, seconds, reason, between = Effect.void) {
  for (const i of range(2 * seconds)) {
    yield* between
    const found = (yield* reportAfter(node, 500)).stuck.find(({ id }) => id === "x")
    expect(found, `look ${i}`).toMatchObject({ ...x, reason: expect.stringMatching(reason) })
    expect(found.seconds, `look ${i}`).toBeGreaterThan(since + i / 2)
  }
}

describe("an actor stays listed, with the age of its first attempt,", () => {
  story("while each attempt of its message hangs, and then the next message", function*({ host }) {
    const Shop = shop({}, relaxed)
    const a = yield* host("a", [Shop], { stepTimeout: 5_000 })
    for (const _ of range(2)) yield* a.run(call(Shop, "y", "send hang"))
    yield* Effect.sleep(3_000)
    yield* staysListed(a, 3, 35, /Tell/)
    expect(yield* a.run(deadLetters)).toHaveLength(1)
    expect(yield* problemsAt(a)).toEqual(["1 actor is stuck", "1 send waits"])
    yield* operatorAt(a).interrupt(x)
    expect(yield* Effect.delay(problemsAt(a), 100)).toEqual([])
  }, { crashes: true })

  story("while its supervision repeats a crash forever", function*({ host }) {
    let isDown = true
    const backoff = Schedule.spaced("1 second")
    const supervision = Supervision.restart({ intensity: Infinity, period: "1 minute", backoff })
    const Shop = shop({ pay: () => isDown ? down() : "paid" }, { supervision })
    const a = yield* host("troubled", [Shop])
    yield* Effect.andThen(a.run(call(Shop, "y", "send pay")), Effect.sleep(3_000))
    yield* staysListed(a, 3, 15, /Tell has crashed \d+ times: a service is down/)
    const gauges = Effect.forEach(
      ["stuck_actors", "oldest_stuck_seconds", "waiting_sends", "oldest_waiting_send_seconds"],
      (name) => metric("troubled", name)
    )
    expect((yield* gauges).map((value) => value > 10 ? "old" : value)).toEqual([1, "old", 1, "old"])
    isDown = false
    expect(yield* Effect.delay(gauges, 8_000)).toEqual([0, 0, 0, 0])
    expect(yield* problemsAt(a)).toEqual([])
  }, { crashes: true })

  story("while asks crash it between reads, and while it sleeps", function*({ host }) {
    const Shop = shop()
    const a = yield* host("a", [Shop], { sleepAfter: 2_000 })
    const crash = a.run(outcomeOf(call(Shop, "x", "down")))
    yield* Effect.replicateEffect(Effect.andThen(crash, Effect.sleep(1_000)), 3)
    yield* staysListed(a, 3, 5, /Ask has crashed/, Effect.andThen(crash, a.run(notes(Shop, "x"))))
    yield* crash
    yield* staysListed(a, 8, 20, /Ask has crashed 14 times/)
    expect((yield* operatorAt(a).describe(x)).activity.status).toBe("asleep")
    yield* a.run(call(Shop, "x", "pass"))
    expect(yield* problemsAt(a)).toEqual([])
  }, { crashes: true })

  story("while its onWake is tried again", function*({ host }) {
    let isDown = true
    const Shop = shop({ wake: () => isDown ? down() : undefined }, { onWake: () => message("wake") })
    const a = yield* host("a", [Shop])
    yield* Effect.andThen(a.run(call(Shop, "x", "pass")), Effect.sleep(3_000))
    yield* staysListed(a, 3, 12, /onWake has failed/)
    isDown = false
    expect(yield* Effect.delay(problemsAt(a), 6_000)).toEqual([])
  }, { crashes: true })

  story("but not for long once it sleeps, and its onWake is no longer tried", function*({ host }) {
    const Shop = shop({ wake: down }, { onWake: () => message("wake") })
    const a = yield* host("a", [Shop], { sleepAfter: 2_000 })
    yield* Effect.andThen(a.run(call(Shop, "x", "pass")), Effect.sleep(3_000))
    yield* staysListed(a, 3, 12, /onWake has failed/)
    expect(yield* Effect.delay(problemsAt(a), 70_000)).toEqual([])
  }, { crashes: true })

  story("while it cannot start, and each message replaces its activation", function*({ host }) {
    let isDown = true
    const Shop = shop({}, { initial: (id) => id === "x" && isDown ? JSON.parse("") : [] })
    const a = yield* host("a", [Shop], { sleepAfter: 1_000 })
    const ask = a.run(outcomeOf(call(Shop, "x", "pass")))
    yield* staysListed(a, 0, 4, /cannot start/, ask)
    yield* staysListed(a, 4, 5, /cannot start/)
    isDown = false
    yield* ask
    expect(yield* problemsAt(a)).toEqual([])
  }, { crashes: true })

  story("while its reminder is declined and comes again", function*({ host }) {
    const Shop = shop({ flood: (self) => range(2).forEach(() => self.send(Shop, "paused", message("pass"))) })
    const a = yield* host("a", [Shop], { outboxCapacity: 2 })
    yield* operatorAt(a).pause({ ...x, id: "paused" })
    yield* a.run(call(Shop, "y", "send flood"))
    yield* Effect.delay(a.run(call(Shop, "y", "send flood")), 100)
    yield* Effect.andThen(a.run(call(Shop, "x", "remind flood")), Effect.sleep(6_000))
    yield* staysListed(a, 5, 12, /the reminder or result Tell was declined .*outboxCapacity.*discard the key/)
    yield* operatorAt(a).resume({ ...x, id: "paused" })
    expect(yield* Effect.delay(problemsAt(a), 8_000)).toEqual([])
  })
})

describe("a reason", () => {
  story("of a strict receiver stays through its backoffs, while other senders succeed", function*({ host }) {
    const Shop = shop({}, { order: "strict" })
    const a = yield* host("a", [Shop])
    yield* Effect.andThen(a.run(call(Shop, "y", "send down")), Effect.sleep(4_000))
    yield* staysListed(a, 3, 30, /^[^;]*a service is down$/)
    yield* staysListed(a, 33, 5, /^[^;]*a service is down$/, a.run(call(Shop, "z", "send pass")))
    yield* operatorAt(a).discard((yield* operatorAt(a).report()).waitingSends[0])
    expect(yield* Effect.delay(problemsAt(a), 16_000)).toEqual([])
  }, { crashes: true })

  story("of a reminder appears once", function*({ host }) {
    const Shop = shop()
    const a = yield* host("a", [Shop])
    yield* Effect.andThen(a.run(call(Shop, "x", "remind down")), Effect.sleep(3_000))
    yield* staysListed(a, 2, 15, /^the reminder Tell has crashed \d+ times, and is tried again: a service is down$/)
  }, { crashes: true })

  story("of a dead letter names the failure, the key and the remedy", function*({ host }) {
    class No extends Schema.TaggedError<No>()("No", {}) {}
    // an error without fields has no message, so its JSON names it
    expect(textOf(new No())).toBe(`{"_tag":"No"}`)
    const Shop = shop({ no: () => Effect.fail("No"), ask: (self) => self.send(Shop, "x", request("no")) }, relaxed)
    const a = yield* host("a", [Shop])
    for (const words of ["ask", "send pass"]) yield* Effect.andThen(a.run(call(Shop, "y", words)), Effect.sleep(500))
    const [{ cause, key }] = yield* a.run(deadLetters)
    expect(cause).toMatch(/^the handler of Ask has failed with No\. .* Catch it in the handler/)
    expect((yield* Effect.flip(a.run(DurableActors.resend(key)))).message).toContain(`retry ${key} --force`)
  })
})

describe("the next owner", () => {
  const notesIn = (keys) => Effect.map(keys("counters"), (all) => all.filter((key) => key === "~troubles"))

  for (const end of ["stop", "kill"]) {
    story(`lists what was stuck at once and with its age, after a ${end}`, function*({ host, keys }) {
      let isDown = true
      const Shop = shop({
        pay: () => isDown ? down() : "paid",
        to: (self) => self.send(Shop, "strict", message("pay"))
      }, {
        order: "strict"
      })
      const a = yield* host("a", [Shop])
      yield* a.run(
        Effect.all(["x", "x", "y", "y"].map((id, i) => call(Shop, id, ["remind pay", "run pay", "to", "to"][i])))
      )
      yield* Effect.andThen(Effect.sleep(60_000), a[end])
      const b = yield* host("b", [Shop])
      // a killed host keeps its partitions until it counts as lost, and is itself the problem meanwhile
      expect(yield* problemsAt(b)).not.toEqual([])
      const owned = Effect.map(operatorAt(b).report(), ({ figures }) => figures.partitions)
      for (let i = 0; i < 500 && (yield* owned) < 4; i++) yield* Effect.sleep(20)
      for (const i of range(25)) {
        const { stuck, waitingSends } = yield* reportAfter(b, i === 0 ? 0 : 2_000)
        expect(stuck.map(({ id }) => id).sort(), `look ${i}`).toEqual(["strict", "x"])
        expect(stuck.find(({ id }) => id === "x").reason, `look ${i}`).toMatch(/the reminder Tell has crashed/)
        expect([...stuck, ...waitingSends].map(({ seconds }) => seconds > 58 + 2 * i)).toEqual([true, true, true, true])
      }
      expect(JSON.stringify((yield* operatorAt(b).report()).stuck)).not.toMatch(/last seen/)
      isDown = false
      expect(yield* Effect.delay(problemsAt(b), 70_000)).toEqual([])
      expect(yield* notesIn(keys)).toEqual([])
    }, { crashes: true })
  }

  story(
    "drops an entry when its reminder goes or its actor recovers, and else after a time",
    function*({ host, keys, restore }) {
      const Shop = shop({ cancel: (self) => self.cancel("r") })
      const a = yield* host("a", [Shop])
      yield* a.run(call(Shop, "x", "remind down"))
      yield* Effect.sleep(55_000)
      for (const id of "yyyzzz") yield* a.run(outcomeOf(call(Shop, id, "down")))
      yield* Effect.all([Effect.sleep(3_100), a.stop, restore])
      const b = yield* host("b", [Shop])
      const idsAfter = (millis) =>
        Effect.map(reportAfter(b, millis), ({ stuck }) => stuck.map(({ id }) => id).sort().join(""))
      yield* b.run(call(Shop, "x", "pass"))
      expect(yield* idsAfter(0)).toBe("xyz")
      yield* b.run(Effect.all([call(Shop, "x", "cancel"), call(Shop, "y", "pass")]))
      expect([yield* idsAfter(0), yield* idsAfter(60_000), yield* idsAfter(16_000)]).toEqual(["z", "z", ""])
      expect(yield* Effect.delay(notesIn(keys), 6_000)).toEqual([])
    },
    { crashes: true }
  )

  let written = 0
  const wrap = (store) => ({
    ...store,
    commit: (batches) => {
      written += batches.flatMap(({ writes }) => writes).filter(({ key }) => key === "~troubles").length
      return store.commit(batches)
    }
  })
  story("costs a write only when the troubles change, and at a handover", function*({ host }) {
    written = 0
    const Shop = shop()
    const a = yield* host("a", [Shop])
    yield* Effect.andThen(a.run(call(Shop, "x", "send pass")), Effect.sleep(12_000))
    expect(written).toBe(0)
    yield* Effect.andThen(a.run(call(Shop, "x", "remind down")), Effect.sleep(30_000))
    const before = written
    yield* Effect.sleep(90_000)
    expect([before > 0, written - before]).toEqual([true, 0])
    yield* a.stop
    expect(written - before).toBe(1)
  }, { crashes: true, wrap })
})

describe("an actor that has crashed is not listed", () => {
  story("for one bad message, nor while an operator has paused it", function*({ host }) {
    const Shop = shop({}, relaxed)
    const a = yield* host("a", [Shop])
    yield* a.run(Effect.all([call(Shop, "y", "send down"), outcomeOf(call(Shop, "x", "down"))]))
    for (const _ of range(20)) expect(yield* Effect.delay(problemsAt(a), 500)).toEqual([])
    yield* a.run(together(range(2), () => outcomeOf(call(Shop, "x", "down"))))
    expect(yield* problemsAt(a)).toEqual(["1 actor is stuck"])
    yield* operatorAt(a).pause(x)
    expect(yield* problemsAt(a)).toEqual([])
  }, { crashes: true })

  story(
    "when the crashes have stayed away: soon if it serves others, and else after five minutes",
    function*({ host }) {
      const Shop = shop()
      const a = yield* host("a", [Shop])
      for (const id of "xxxyyy") yield* a.run(outcomeOf(call(Shop, id, "down")))
      yield* a.run(notes(Shop, "y"))
      expect((yield* reportAfter(a, 4_000)).stuck).toMatchObject([x])
      expect((yield* reportAfter(a, 305_000)).stuck).toEqual([])
    },
    { crashes: true }
  )
})

story("a report says that its lists are cut, and its figures count all", function*({ host }) {
  const Shop = shop({ spread: (self) => range(60).forEach((i) => self.send(Shop, `${i}`, message("hang"))) })
  const a = yield* host("a", [Shop])
  yield* Effect.andThen(a.run(call(Shop, "x", "spread")), Effect.sleep(12_000))
  const overview = yield* operatorAt(a).overview()
  const { incomplete, stuck, waitingSends } = overview.hosts[0].report
  expect([incomplete, stuck.length, waitingSends.length]).toEqual([["stuck", "waitingSends"], 50, 50])
  expect(problemsIn(overview)).toEqual(["60 actors are stuck", "60 sends wait"])
  expect(overviewLines(overview, []).join("\n")).toMatch(
    /Stuck actors \(incomplete: the list is cut.*Waiting sends \(incomplete: the list is cut/s
  )
})

story("the table of failures is bounded, and says when it has had no room", function*({ host }) {
  const Shop = shop()
  const a = yield* host("a", [Shop])
  const { hosting } = yield* a.run(DurableActors.DurableActors)
  const [{ epoch }] = hosting.partitions.values()
  for (const i of range(5_100)) {
    hosting.named.failures.onProblem({ epoch, key: `Shop/${i}`, type: { name: "Shop" }, id: `${i}` }, "it is damaged")
  }
  expect(yield* operatorAt(a).report()).toMatchObject({ figures: { stuckActors: 5_000 }, incomplete: ["stuck"] })
  expect(yield* reportAfter(a, 310_000)).toMatchObject({ stuck: [], incomplete: [] })
})

story("finalizers that hang are listed, and beyond a limit their type no longer wakes", function*({ host }) {
  const gate = yield* Latch.make()
  const [Shop, Other] = [shop({ open: () => Effect.addFinalizer(() => gate.await) }), puppet("Other")]
  const a = yield* host("a", [Shop, Other], { sleepAfter: 500, warnAfter: 5_000 })
  yield* Effect.ensuring(
    Effect.gen(function*() {
      yield* a.run(together(["x", ...range(999).map(String)], (id) => call(Shop, id, "open")))
      // they may only be slow
      expect(yield* Effect.delay(a.run(call(Shop, "new", "note early")), 2_000)).toBe("early")
      const { figures, stuck } = yield* reportAfter(a, 5_000)
      expect([figures.stuckActors, stuck[0].reason]).toEqual([1_000, "its finalizers have not ended"])
      // an abandoned one still counts
      yield* operatorAt(a).interrupt(x)
      expect((yield* operatorAt(a).report()).figures.stuckActors).toBe(999)
      expect((yield* Effect.flip(a.run(call(Shop, "x", "open")))).detail).toMatch(
        /finalizers of 1000 actors .* Restart this host/
      )
      expect(yield* a.run(call(Other, "x", "note served"))).toBe("served")
    }),
    gate.open
  )
  expect(yield* Effect.delay(a.run(call(Shop, "x", "note again")), 100)).toBe("again")
})

describe("a send", () => {
  /** Starts two hosts, and returns the id of a sender at the one that does not own x. */
  const twoHosts = function*(host, Shop, options = {}) {
    const nodes = { a: yield* host("a", [Shop], options), b: yield* host("b", [Shop], options) }
    const { partitions } = yield* Effect.delay(operatorAt(nodes.a).overview(), 3_000)
    const ownerOf = (id) => partitions[partitionOf(actorKey("Shop", id), partitions.length)].owner
    const sender = range(20).map(String).find((id) => ownerOf(id) !== ownerOf("x"))
    return { sender, near: nodes[ownerOf(sender)], far: nodes[ownerOf("x")] }
  }

  story("is listed with the reason of the host that declines it, and those behind it say so", function*({ host }) {
    let isDown = true
    const Shop = shop({}, { initial: (id) => id === "x" && isDown ? JSON.parse("") : [] })
    const { far, near, sender } = yield* twoHosts(host, Shop)
    for (const words of ["send note 1", "send note 2"]) yield* near.run(call(Shop, sender, words))
    const ends = { from: { ...x, id: sender }, to: x, tag: "Tell", isPaused: false }
    for (const seconds of [11, 22]) {
      const { waitingSends } = yield* reportAfter(near, 11_000)
      expect(waitingSends).toMatchObject([
        { ...ends, reason: expect.stringMatching(/Shop "x" cannot start/) },
        { ...ends, reason: expect.stringMatching(/behind an earlier send/) }
      ])
      expect(waitingSends[0].seconds).toBeGreaterThan(seconds - 1)
    }
    const overview = yield* operatorAt(far).overview()
    expect(Schema.decodeUnknownSync(Overview)(JSON.parse(JSON.stringify(overview)))).toEqual(overview)
    expect(problemsIn(overview)).toEqual(["1 actor is stuck", "2 sends wait"])
    expect(overviewLines(overview, []).join("\n")).toMatch(/Waiting sends\n.*\n +send\S+ +Shop \d+ +Shop x +Tell +\d/)
    expect(yield* operatorAt(near).discard((yield* operatorAt(near).report()).waitingSends[0])).toBe(true)
    isDown = false
    expect(yield* Effect.delay(problemsAt(near), 3_000)).toEqual([])
    expect(yield* near.run(notes(Shop, "x"))).toEqual(["2"])
  }, { crashes: true })

  story("keeps its age when the partition of its sender moves", function*({ host }) {
    const Shop = shop()
    const { far, near, sender } = yield* twoHosts(host, Shop)
    yield* near.run(call(Shop, sender, "send hang"))
    yield* Effect.all([Effect.sleep(20_000), near.stop])
    const { waitingSends } = yield* reportAfter(far, 1_000)
    expect(waitingSends.map(({ seconds }) => seconds > 20)).toEqual([true])
  })

  story("says that it runs, that it is in a mailbox, or that the owner cannot be reached", function*({ host }) {
    const Shop = shop()
    const { near, sender } = yield* twoHosts(host, Shop)
    yield* near.run(call(Shop, sender, "send hang"))
    yield* Effect.delay(near.run(call(Shop, "y", "send pass")), 1_000)
    const { hosts } = yield* Effect.delay(operatorAt(near).overview(), 12_000)
    expect(hosts.flatMap(({ report }) => report.waitingSends.map(({ reason }) => reason)).sort())
      .toEqual([`Shop "x" is handling it`, `it is in the mailbox of Shop "x"`])
    // the hosts would soon regroup around a broken link, so only this one look finds it broken
    const { env: { driver }, report } = yield* near.run(DurableActors.DurableActors)
    driver.endpoint = { ...driver.endpoint, reachable: () => false }
    expect(report().waitingSends[0].reason).toMatch(/owns its receiver, and cannot be reached/)
  })

  story("for a paused actor of another host is listed, and is no problem", function*({ host }) {
    const Shop = shop({ flood: (self) => range(80).forEach(() => self.send(Shop, "x", message("pass"))) })
    const { near, sender } = yield* twoHosts(host, Shop)
    yield* operatorAt(near).pause(x)
    yield* near.run(call(Shop, sender, "flood"))
    for (const _ of range(15)) expect(yield* Effect.delay(problemsAt(near), 1_000)).toEqual([])
    const { figures, waitingSends: [first] } = yield* operatorAt(near).report()
    expect([figures.waitingSends, first]).toMatchObject([0, {
      isPaused: true,
      reason: `an operator has paused Shop "x"`
    }])
  })

  story("keeps its age among the many that pass it in its lane", function*({ host }) {
    const Shop = shop({ to: (self, id) => self.send(Shop, id, message("pass")) })
    const a = yield* host("a", [Shop])
    for (const id of ["first", "second"]) {
      yield* operatorAt(a).pause({ ...x, id })
      yield* Effect.delay(a.run(call(Shop, "x", `to ${id}`)), 600)
    }
    for (const _ of range(300)) yield* Effect.delay(a.run(call(Shop, "x", "to other")), 500)
    expect((yield* operatorAt(a).report()).waitingSends.map(({ seconds }) => seconds > 140)).toEqual([true, true])
  }, { partitions: 1 })

  story("is not reported in an overload that passes within seconds", function*({ host }) {
    const Shop = shop({ flood: (self) => range(40).forEach(() => self.send(Shop, "x", message("slow 50"))) })
    const a = yield* host("a", [Shop], { mailboxCapacity: 10 })
    yield* a.run(call(Shop, "y", "flood"))
    for (const _ of range(30)) {
      expect(yield* reportAfter(a, 500)).toMatchObject({ stuck: [], waitingSends: [] })
    }
    expect((yield* operatorAt(a).report()).figures.sends).toBe(0)
  })
})

describe("a job", () => {
  story("that takes long is a problem only if it has no timeout", function*({ host }) {
    const Shop = shop({ mail: (self) => self.run(mail("hang")) }, { jobOptions: { Work: { timeout: "1 hour" } } })
    const a = yield* host("a", [Shop], { jobTimeout: Infinity })
    yield* a.run(call(Shop, "x", "run hang"))
    expect(yield* reportAfter(a, 40_000)).toMatchObject({ stuck: [], slow: [x] })
    expect(yield* problemsAt(a)).toEqual([])
    yield* a.run(call(Shop, "x", "mail"))
    expect(yield* reportAfter(a, 40_000)).toMatchObject({ stuck: [{ reason: "the job Mail has not ended" }], slow: [] })
  })

  story(
    "that keeps failing is reported with the age of its first attempt, also at the next owner",
    function*({ host }) {
      const Shop = shop({}, { jobOptions: { Work: { retry: Schedule.spaced("10 seconds") } } })
      const a = yield* host("a", [Shop])
      yield* Effect.delay(a.run(call(Shop, "x", "run down")), 2_000)
      const { stuck } = yield* reportAfter(a, 25_000)
      expect(stuck).toMatchObject([{ ...x, reason: "the job Work has failed 3 times: a service is down" }])
      expect(stuck[0].seconds).toBeCloseTo(25, 0)
      yield* a.stop
      expect((yield* reportAfter(yield* host("b", [Shop]), 1_000)).stuck[0].seconds).toBeGreaterThan(25)
    },
    { crashes: true }
  )
})

story("a send that waited for room is no longer listed once it is a dead letter", function*(stage) {
  const Shop = shop({ delete: (self) => self.delete() }, relaxed)
  const a = yield* stage.host("a", [Shop])
  yield* a.run(post(Shop, "ballast", `note ${"b".repeat(4_000)}`))
  yield* a.run(call(Shop, "y", `send down ${"d".repeat(5_000)}`))
  const waiting = (millis) =>
    Effect.map(reportAfter(a, millis), ({ stuck }) => stuck.filter(({ reason }) => /a send of Tell waits/.test(reason)))
  expect(yield* waiting(20_000)).toMatchObject([x])
  yield* a.run(call(Shop, "ballast", "delete"))
  while ((yield* a.run(deadLetters)).length === 0) yield* Effect.sleep(200)
  expect(yield* waiting(0)).toEqual([])
}, { crashes: true, maxBytes: 13_000 })
