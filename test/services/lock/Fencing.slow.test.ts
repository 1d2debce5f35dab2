/** Each form of a lock protects each kind of machine. */
import { Effect, Fiber, Latch, Layer } from "effect"
import { DistributedLock } from "synod"
import { describe, expect } from "vitest"
import {
  afterLateWrite,
  exclusive,
  key,
  locks,
  note,
  Notes,
  notes,
  permit,
  refused,
  scoped,
  services,
  shared,
  soon,
  start,
  Stored,
  story
} from "./fencing.js"

describe("a write that is delayed beyond the lease is refused", () => {
  const forms = {
    "withLock": [exclusive, exclusive],
    "a shared lock": [shared, exclusive],
    "a lock that a reader takes next": [exclusive, shared],
    "a cohort": [(body) => DistributedLock.withLock("x", { fairness: { cohort: 9 } })(() => body), exclusive],
    "an outer lock": [(body) => exclusive(DistributedLock.withLock("y")(() => body)), exclusive],
    "acquireAll": [scoped(locks((all) => all.acquireAll(["w", "x"]))), scoped(DistributedLock.acquire("x"))],
    "an acquire with a timeout": [scoped(Effect.timeout(DistributedLock.acquire("x"), "1 minute")), exclusive],
    "an acquire with a timeout, around another Scope": [
      (body) => scoped(Effect.timeout(DistributedLock.acquire("x"), "1 minute"))(Effect.scoped(body)),
      exclusive
    ],
    "a lock whose body has a detached fiber": [
      (body) => exclusive(Effect.flatMap(Effect.forkDetach(body), Fiber.join)),
      exclusive
    ],
    "an acquire around another Scope": [(body) => scoped(DistributedLock.acquire("x"))(Effect.scoped(body)), exclusive]
  }
  for (const [form, [first, second]] of Object.entries(forms)) {
    story(`under ${form}`, function*() {
      expect(yield* afterLateWrite(yield* start(), first, second)).toEqual(refused)
    })
  }

  story("under a permit, while an older holder stays and writes", function*() {
    const stage = yield* start()
    const gate = yield* Latch.make()
    const older = yield* Effect.forkChild(stage.nodes[2].run(permit(Effect.andThen(gate.await, note("older")))))
    yield* Effect.sleep("3 seconds")
    yield* stage.nodes[2].run(Effect.ignore(Effect.flatMap(Notes, (all) => all.transferLeadership())))
    expect(yield* afterLateWrite(stage, permit, permit)).toEqual(refused)
    yield* gate.open
    expect(yield* Fiber.join(older)).toBe(0)
  })

  for (const foundation of ["multi-paxos", "pbft"]) {
    story(`by KeyValue on ${foundation}`, function*() {
      expect(yield* afterLateWrite(yield* start(foundation), exclusive, exclusive, key)).toEqual(refused)
    })
  }

  story("by a state on disk", function*() {
    const write = (text) => Effect.flatMap(Stored, (stored) => stored.propose(text))
    const read = Effect.flatMap(Stored, (stored) => stored.read((map) => [map.get("note")].filter(Boolean)))
    const stage = yield* start("raft", Layer.merge(services, Stored.layer))
    expect(yield* afterLateWrite(stage, exclusive, exclusive, { read, write })).toEqual(refused)
  })

  story("unless it is unfenced", function*() {
    const first = (body) => exclusive(DistributedLock.unfenced(body))
    expect(yield* afterLateWrite(yield* start(), first, exclusive)).toEqual({ seen: [], stored: ["late"] })
  })
})

story("the other commands of a refused batch are executed, and replays and snapshots keep the fence", function*() {
  const stage = yield* start("raft", services, { snapshotEvery: 4 })
  const write = (text) =>
    Effect.andThen(Effect.forkDetach(DistributedLock.unfenced(Effect.exit(note("beside")))), note(text))
  const read = Effect.tap(notes, () => Effect.replicateEffect(note(""), 6))
  const { stored } = yield* afterLateWrite(stage, exclusive, exclusive, { read, write })
  expect(stored.filter(Boolean)).toEqual(["beside"])
  yield* Effect.forEach(stage.nodes, (node) => node.restart())
  for (const node of stage.nodes) expect((yield* soon(node.run(notes))).filter(Boolean)).toEqual(["beside"])
})

story("a lost lock refuses the fibers that have inherited it, and no others", function*() {
  const { cluster, nodes: [a, b, c] } = yield* start()
  const late = Effect.forkDetach(Effect.delay(Effect.flip(note("late")), "15 seconds"))
  const program = Effect.gen(function*() {
    yield* Effect.forkScoped(Effect.andThen(DistributedLock.acquire("leader"), Effect.never))
    const fork = yield* Effect.scoped(Effect.gen(function*() {
      const { lost } = yield* DistributedLock.acquire("x")
      return yield* Effect.tap(late, lost)
    }))
    const { reason } = yield* Fiber.join(fork)
    return [reason, yield* Effect.timeout(note("beside"), "1 minute")]
  })
  const running = yield* Effect.forkChild(a.run(Effect.scoped(program)))
  yield* Effect.all([Effect.delay(cluster.cut(a, [b, c]), "3 seconds"), Effect.delay(cluster.heal, "5 seconds")])
  expect(yield* Fiber.join(running)).toEqual(["LockLost", 0])
})
