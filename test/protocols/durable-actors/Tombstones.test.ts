import { expect, it } from "@effect/vitest"
import { maxTombstones } from "../../../src/protocols/durable-actors/Sessions.js"
import * as Catalog from "../../models/Catalog.js"
import { production } from "../../models/DurableActors.js"
import * as System from "../../models/DurableActorsSystem.js"

const code = production(1)

const run = (system: System.System): System.System => {
  while (system.queue.length > 0) {
    system = System.perform(code, { ...system, queue: system.queue.slice(1) }, system.queue[0]!)
  }
  return system
}

/** The first attempt of the only call of a session. It reaches b, which owns the partition. */
const call = (system: System.System, session: number): System.System =>
  run(System.receive(code, system, "c", "b", {
    _tag: "Call",
    partition: 0,
    epoch: system.store.partitions[0]!.epoch,
    session: `${session}.x`,
    sequence: 1,
    floor: 1,
    after: 0,
    sentAt: 1,
    isRetry: false,
    body: { _tag: "read", name: "" }
  }))

const fire = (system: System.System, ...timers: ReadonlyArray<"sweep" | "tick">): System.System =>
  timers.reduce((next, timer) => run(System.fire(code, next, "b", timer)), system)

it("an owner with too many tombstones begins a new epoch without them", () => {
  let system = Catalog.build<System.System>(
    Catalog.find("durable-actors")!,
    {},
    { system: () => expect.unreachable(), actions: ({ initial }) => initial[0] }
  )
  const { epoch } = system.store.partitions[0]!
  const owned = () => {
    const { epoch, phase, tombstones } = system.b!.state.owned[0]!
    return { epoch, phase, tombstones: tombstones.size }
  }
  for (let session = 0; session < maxTombstones; session++) system = call(system, session)
  system = fire(system, "sweep", "sweep", "tick")
  expect(owned()).toEqual({ epoch, phase: "active", tombstones: maxTombstones })
  system = fire(call(system, maxTombstones), "sweep", "sweep", "tick")
  expect(owned()).toEqual({ epoch: epoch + 1, phase: "active", tombstones: 0 })
})
