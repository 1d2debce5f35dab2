/** A standby is promoted, and some hosts still reach the former primary. */
import { Effect } from "effect"
import { DurableActor, DurableActors, NodeId } from "synod"
import { actorKey, partitionOf } from "synod/durable/actors/internal/rows/rowKeys"
import { recover } from "synod/durable/actors/internal/stores/archive/recover"
import { makeMemory } from "synod/durable/actors/internal/stores/memory"
import { ActorStoreError, ServerChanged } from "synod/durable/actors/internal/stores/types"
import { isReplaced } from "synod/services/consensus/internal/timelines/sides"
import { describe, expect, it } from "vitest"
import { Account, ask, Balance, Deposit, tell, Transfer } from "./bank.js"
import { outcomeOf, range, story, together } from "./stage.js"

const ids = range(8).map(String)
const all = (value) => ids.map(() => value)
const atEach = (node, request) =>
  node.run(together(ids, (id) => outcomeOf(ask(Account, id, request, { timeout: 8_000 }))))
const balances = (node) => atEach(node, new Balance())
const withdrawAll = (node) => atEach(node, new Transfer({ to: "shop", amount: 100 }))

let starts = 0

/** A store in memory that keeps its writes, from which `promote` makes a copy on the next timeline. */
const serverOf = (timeline, writes = []) =>
  Effect.gen(function*() {
    let started = ++starts
    const memory = yield* makeMemory({ node: NodeId.make("store"), network: {}, partitions: 4 })
    for (const [method, given] of writes) yield* memory[method](...given)
    const logged = (method) => (...given) =>
      Effect.tap(memory[method](...given), () => Effect.sync(() => writes.push([method, given])))
    return {
      ...memory,
      commit: logged("commit"),
      coordinate: (...given) =>
        Effect.map(logged("coordinate")(...given), (view) => ({ ...view, timeline: { ...timeline, started } })),
      isRun: (bound) => bound.started === started,
      restart: () => started = ++starts,
      copy: (store = timeline.store) => serverOf({ ...timeline, store }, [...writes]),
      promote: (store = timeline.store) => serverOf({ store, number: timeline.number + 1 }, [...writes])
    }
  })

/** Runs a story on the hosts a and b, in which each account has 100. `uses` says which server a node reaches. */
const withBank = (name, body) => {
  const uses = {}
  const services = {}
  const wrap = (store) => {
    let bound
    const call = (method) => (...given) =>
      Effect.delay(
        Effect.suspend(() => {
          const server = uses[store.node]
          if (server === undefined) return Effect.fail(new ActorStoreError({ detail: "connection refused" }))
          // as in PostgreSQL, only a look at the members passes on a server that the node does not know yet
          const isLook = method === "coordinate" && given.flat().length === 0
          return isLook || bound === undefined || server.isRun(bound)
            ? server[method](...given)
            : Effect.fail(new ServerChanged())
        }),
        2
      )
    const methods = Object.fromEntries(["commit", "coordinate", "get", "scan"].map((method) => [method, call(method)]))
    return {
      ...store,
      ...methods,
      services: services[store.node] = { rivalry: () => undefined },
      bindTo: (server) => bound = server,
      timelineOf: (view) => view.timeline
    }
  }
  story(name, function*(stage) {
    const former = uses.a = uses.b = uses.c = yield* serverOf({ store: "bank", number: 1 })
    const start = (node) => Effect.tap(stage.host(node, [Account]), Effect.sleep(1_000))
    const [a, b] = yield* Effect.forEach(["a", "b"], start)
    yield* a.run(together(ids, (id) => tell(Account, id, new Deposit({ amount: 100 }))))
    expect(yield* Effect.delay(balances(b), 1_000)).toEqual(all(100))
    yield* Effect.timeout(Effect.gen(() => body({ ...stage, a, b, former, services, uses })), 90_000)
  }, { wrap, seeds: 2 })
}

const stopped = { isReady: false, isLive: true, problems: [expect.stringMatching(/former primary.*timeline 2/)] }

it("only a higher timeline of the same store replaces a server", () => {
  const others = [["bank", 3], ["bank", 2], ["bank", 1], ["shop", 3]]
  expect(others.map(([store, number]) => isReplaced({ store: "bank", number: 2 }, { store, number })))
    .toEqual([true, false, false, false])
})

describe("after a promotion", () => {
  withBank("a voter forgets a transaction that was lost with its committer", function*({ a, b, former, uses }) {
    const { hosting } = yield* b.run(DurableActors.DurableActors)
    const isAtB = (id) => hosting.partitions.has(partitionOf(actorKey("Account", id), 4))
    const [voter, last] = [ids.find(isAtB), range(20).map((i) => `z${i}`).find((id) => !isAtB(id))]
    const standby = yield* former.promote()
    const part = (id, amount) => DurableActor.part(Account, id, new Deposit({ amount }))
    yield* a.run(DurableActor.transaction([part(voter, -30), part(last, 30)]))
    yield* Effect.delay(a.kill, 200)
    uses.b = standby
    const both = b.run(together([voter, last], (id) => ask(Account, id, new Balance())))
    expect(yield* Effect.delay(both, 15_000)).toEqual([100, 0])
  })

  withBank("a balance is paid once, and a host continues when it has moved", function*({ a, b, former, uses }) {
    uses.b = yield* former.promote()
    yield* Effect.sleep(6_000)
    expect([yield* withdrawAll(a), yield* withdrawAll(b)]).toEqual([all("Unreachable"), all(0)])
    expect(yield* a.run(DurableActors.health)).toEqual(stopped)
    uses.a = uses.b
    expect(yield* Effect.delay(balances(a), 3_000)).toEqual(all(0))
    expect(yield* a.run(ask(Account, "shop", new Balance()))).toBe(800)
    expect(yield* a.run(DurableActors.health)).toMatchObject({ isReady: true })
  })

  withBank("a host that starts on a copy refuses itself, and stops nobody", function*({ a, b, former, host, uses }) {
    uses.c = yield* former.promote()
    const c = yield* host("c", [Account])
    expect(yield* withdrawAll(c)).not.toContain(0)
    for (const _ of range(12)) {
      expect(yield* Effect.delay(Effect.forEach([a, c], balances), 1_000)).toEqual([all(100), all("Unreachable")])
    }
    const problems = [expect.stringMatching(/another server.*timeline 2.*a copy.*SYNOD_SECRET.*synod actors recover/)]
    expect(yield* c.run(DurableActors.health)).toEqual({ ...stopped, problems })
    yield* Effect.all([c.kill, b.kill, a.kill])
    yield* a.restart()
    expect(yield* balances(a)).toEqual(all(100))
  })

  const waysForward = {
    "the former primary stops": ({ uses }) => Effect.sync(() => uses.a = uses.b = undefined),
    "the other hosts move": ({ uses }) => Effect.sync(() => uses.a = uses.b = uses.c),
    "the other hosts end": ({ a, b }) => Effect.all([a.kill, b.kill])
  }
  for (const [way, take] of Object.entries(waysForward)) {
    withBank(`a host that starts on the new primary serves if ${way} soon`, function*(stage) {
      stage.uses.c = yield* stage.former.promote()
      const c = yield* stage.host("c", [Account])
      expect(yield* Effect.delay(balances(c), 2_000)).toEqual(all("Unreachable"))
      yield* take(stage)
      expect(yield* Effect.delay(withdrawAll(c), 7_000)).toEqual(all(0))
    })
  }

  withBank(
    "hosts that move late lift the refusal of the new primary for good",
    function*({ a, b, former, host, uses }) {
      uses.c = yield* former.promote()
      const c = yield* host("c", [Account])
      expect(yield* Effect.delay(balances(c), 7_000)).toEqual(all("Unreachable"))
      uses.a = uses.b = uses.c
      expect(yield* Effect.delay(withdrawAll(c), 3_000)).toEqual(all(0))
      yield* Effect.all([a.kill, b.kill, c.kill])
      uses.c = yield* uses.c.promote()
      yield* c.restart()
      expect(yield* balances(c)).toEqual(all(0))
    }
  )

  withBank(
    "actors stay on the server that the state machines have chosen",
    function*({ a, b, former, services, uses }) {
      uses.a = yield* former.promote()
      uses.b = yield* former.promote()
      yield* Effect.sleep(1_000)
      services.a.serverProblem = () => "the machines have made way"
      expect(yield* Effect.delay(Effect.forEach([a, b], withdrawAll), 7_000)).toEqual([all("Unreachable"), all(0)])
    }
  )

  withBank("a former primary that returns does not displace the new one", function*({ a, b, former, host, uses }) {
    uses.a = uses.b = undefined
    uses.c = yield* former.promote()
    const c = yield* host("c", [Account])
    expect(yield* Effect.delay(withdrawAll(c), 7_000)).toEqual(all(0))
    uses.a = uses.b = former
    expect(yield* withdrawAll(a)).not.toContain(0)
    expect(yield* Effect.forEach([b, c], balances)).toEqual([all("Unreachable"), all(0)])
  })

  withBank("a former primary is refused although its rival has ended", function*({ a, former, host, uses }) {
    uses.a = uses.b = undefined
    uses.c = yield* former.promote()
    const c = yield* Effect.delay(host("c", [Account]), 4_000)
    expect(yield* withdrawAll(c)).toEqual(all(0))
    yield* Effect.andThen(c.kill, Effect.sleep(15_000))
    former.restart()
    const commits = []
    uses.a = uses.b = { ...former, commit: (batches) => (commits.push(batches), former.commit(batches)) }
    // the first calls do not wait for their deadline
    expect(yield* Effect.timeout(withdrawAll(a), 2_000)).not.toContain(0)
    expect(commits).toEqual([])
    expect((yield* a.run(DurableActors.health)).problems).toEqual([
      expect.stringMatching(/timeline 2, started .* by c.*timeline 1, started .* by a.*keep the other.*keep this/)
    ])
  })

  withBank("a host that restarts still knows of the failover", function*({ a, b, former, uses }) {
    yield* a.kill
    uses.b = yield* former.promote()
    yield* Effect.delay(b.kill, 1_000)
    yield* a.restart()
    expect(yield* balances(a)).toEqual(all(100))
    yield* b.restart()
    yield* Effect.sleep(6_000)
    expect([yield* withdrawAll(a), yield* withdrawAll(b)]).toEqual([all("Unreachable"), all(0)])
  })

  withBank("of two standbys with the same timeline, only one is served", function*({ a, b, former, uses }) {
    Object.assign(uses, { a: yield* former.promote(), b: yield* former.promote() })
    const outcomes = yield* Effect.delay(Effect.forEach([a, b], withdrawAll), 6_000)
    expect(outcomes.toSorted()).toEqual([all(0), all("Unreachable")])
    expect(yield* Effect.delay(Effect.forEach([a, b], balances), 12_000)).toEqual(outcomes)
    const loser = outcomes[0][0] === 0 ? b : a
    yield* Effect.all([a.kill, b.kill])
    yield* loser.restart()
    expect(yield* Effect.delay(withdrawAll(loser), 6_000)).toEqual(all("Unreachable"))
  })

  withBank("hosts that move together or start later refuse nothing", function*({ former, host, logged, uses }) {
    uses.a = uses.b = uses.c = yield* former.promote()
    const c = yield* Effect.delay(host("c", [Account]), 1_000)
    expect(yield* withdrawAll(c)).toEqual(all(0))
    expect(yield* Effect.delay(c.run(DurableActors.health), 2_000)).toMatchObject({ isReady: true })
    expect(logged(/timeline/)).toEqual([])
  })

  withBank("a former primary that briefly hides its timeline is not served", function*({ a, former, uses }) {
    uses.b = yield* former.promote()
    yield* Effect.sleep(2_000)
    const coordinate = (...given) => Effect.map(former.coordinate(...given), (v) => ({ ...v, timeline: undefined }))
    uses.a = { ...former, coordinate }
    expect(yield* Effect.delay(a.run(DurableActors.health), 1_000)).toEqual(stopped)
  })

  withBank("a restart does not serve the former primary until recover", function*({ a, b, former, uses }) {
    uses.b = yield* former.promote()
    yield* Effect.sleep(2_000)
    yield* Effect.all([b.kill, a.kill])
    yield* a.restart()
    expect(yield* Effect.delay(withdrawAll(a), 6_000)).toEqual(all("Unreachable"))
    expect(yield* a.run(DurableActors.health)).toEqual(stopped)
    yield* a.kill
    yield* recover(former)
    yield* a.restart()
    expect(yield* balances(a)).toEqual(all(100))
  })

  withBank("the calls of a host that reconnects late only wait", function*({ a, former, logged, uses }) {
    uses.a = undefined
    const promoted = uses.b = yield* former.promote()
    const reconnect = Effect.delay(Effect.sync(() => void (uses.a = promoted)), 4_000)
    const [left] = yield* together([Effect.delay(withdrawAll(a), 2_000), reconnect], (one) => one)
    expect(left).toEqual(all(0))
    expect(logged(/^durable actors: this node uses a former primary/)).toEqual([])
    expect((yield* promoted.coordinate([], [])).members.filter(([key]) => key.startsWith("#timeline"))).toEqual([])
  })

  withBank("the timeline of another store stops nobody", function*({ a, former, uses }) {
    uses.b = yield* former.promote("copy")
    expect(yield* Effect.delay(balances(a), 6_000)).toEqual(all(100))
  })
})

const copies = {
  "a promoted copy": (server) => server.promote(),
  "a copy of the files": (server) => server.copy(),
  "a restored dump": (server) => server.copy("dump")
}
for (const [kind, copyOf] of Object.entries(copies)) {
  withBank(`${kind} stays refused through all restarts, until recover`, function*({ a, b, former, host, uses }) {
    uses.c = yield* copyOf(former)
    const c = yield* host("c", [Account])
    expect(yield* withdrawAll(c)).not.toContain(0)
    expect(yield* Effect.delay(withdrawAll(a), 6_000)).toEqual(all(0))
    yield* Effect.all([a.kill, b.kill, c.kill])
    uses.c.restart()
    yield* c.restart()
    expect(yield* Effect.delay(withdrawAll(c), 7_000)).toEqual(all("Unreachable"))
    yield* c.kill
    yield* recover(uses.c)
    yield* c.restart()
    expect(yield* balances(c)).toEqual(all(100))
  })
}

// a move to a promoted copy is a failover
for (const [kind, copyOf] of Object.entries(copies).slice(1)) {
  withBank(
    `a running host that is led to ${kind} does not commit beside the others`,
    function*({ a, b, former, uses }) {
      const copy = yield* copyOf(former)
      const writers = []
      const noting = (name, server) => ({
        ...server,
        commit: (batches) =>
          Effect.tap(
            server.commit(batches),
            () => Effect.sync(() => batches.some(({ writes }) => writes.length > 0) && writers.push(name))
          )
      })
      Object.assign(uses, { a: noting("original", former), b: noting("copy", copy) })
      const each = [a, b].flatMap((node) => ids.map((id) => ({ id, node })))
      yield* together(each, ({ id, node }) =>
        node.run(outcomeOf(tell(Account, id, new Deposit({ amount: 1 })))).pipe(
          Effect.delay(400),
          Effect.forever,
          Effect.timeoutOption(6_000)
        ))
      expect(new Set(writers)).toEqual(new Set(["original"]))
    }
  )
}

withBank("a server that restarts is no rival of itself", function*({ a, former, host, logged, uses }) {
  uses.a = uses.b = undefined
  former.restart()
  const c = yield* host("c", [Account])
  for (const node of ["a", "b", "c"]) {
    yield* Effect.sleep(1_300)
    uses[node] = former
    former.restart()
  }
  expect([yield* withdrawAll(c), yield* Effect.delay(balances(a), 6_000)]).toEqual([all(0), all(0)])
  expect(logged(/timeline/)).toEqual([])
})
