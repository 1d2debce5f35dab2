/** The disk of simulated nodes for states on disk has the contract of LMDB, and its faults reach the replica. */
import { expect, it, vi } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Choice from "synod/core/Choice"
import * as Deterministic from "synod/lab/testing/Deterministic"
import { StateDisk } from "synod/lab/testing/internal/states/StateDisk"
import * as Network from "synod/network/Network"
import * as DiskMap from "synod/services/consensus/DiskMap"
import { OtherDevice, type Root } from "synod/services/consensus/internal/replica/disk/lmdb/device"
import * as DiskKeyValue from "synod/services/DiskKeyValue"
import { KeyValue } from "synod/services/KeyValue"
import * as Raft from "synod/services/Raft"
import * as MemoryDisk from "synod/storage/MemoryDisk"
import { Storage } from "synod/storage/Storage"
import { mapLaws } from "../../services/consensus/replica/disk/mapLaws.js"

const open = (disk: StateDisk, folder = "/state") =>
  Effect.suspend(() => Effect.provideService(DiskMap.engine.open(folder), OtherDevice, disk.device()))

mapLaws("in memory", () => {
  const disk = new StateDisk(Choice.random(1))
  let folders = 0
  return { folder: Effect.sync(() => open(disk, `/${folders++}`)), crash: () => disk.crash() }
})

const simulated = <A, E>(program: Effect.Effect<A, E>, seed = 1) =>
  Effect.flatMap(Deterministic.run(program, { seed }), ({ exit }) => exit)

it.live("a crash may lose a commit that is not synced, and may keep it", () =>
  Effect.gen(function*() {
    const outcomes = new Set<string | undefined>()
    for (let seed = 1; seed <= 20; seed++) {
      const disk = new StateDisk(Choice.random(seed), { collectMillis: 1, delayMillis: 10 })
      yield* simulated(Effect.scoped(Effect.gen(function*() {
        const { data, write } = yield* open(disk)
        write(() => data.set("a", "written"))
        yield* Effect.sleep(8)
        disk.crash()
        expect(() => data.get("b")).toThrow("EIO")
        outcomes.add((yield* open(disk)).data.get("a"))
      })))
    }
    expect(outcomes).toEqual(new Set(["written", undefined]))
  }))

it.live("open readers are counted", () =>
  Effect.gen(function*() {
    const disk = new StateDisk(Choice.random(1))
    const { copy, data } = yield* open(disk)
    const [version, pieces] = [data.version(), copy()]
    expect(disk.readers).toBe(2)
    version.close()
    Array.from(pieces)
    expect(disk.readers).toBe(0)
  }))

it.live("law: damage is reported by the start or by a read, and never gives another value", () =>
  Effect.gen(function*() {
    for (let seed = 1; seed <= 30; seed++) {
      const disk = new StateDisk(Choice.random(seed), { checksAtStart: seed % 2 === 0 })
      yield* Effect.scoped(Effect.flatMap(open(disk), ({ data, flush, write }) => {
        write(() => ["a", "b", "c"].forEach((key) => data.set(key, key)))
        return flush
      }))
      expect(disk.damage()).toBe(true)
      const read = Effect.flatMap(
        open(disk),
        ({ data }) => Effect.try({ try: () => [...data.entries()], catch: (error) => error })
      )
      expect(yield* Effect.flip(Effect.scoped(read)), `seed ${seed}`).toMatchObject({ _tag: "StorageCorrupt" })
    }
  }))

it.live("a store on disk runs on it in a simulation, and keeps its keys over a restart", () =>
  simulated(Effect.gen(function*() {
    const disk = new StateDisk(Choice.random(1), { delayMillis: 3 })
    const storage = disk.under(MemoryDisk.make().storage)
    const start = DiskKeyValue.layer.pipe(
      Layer.provide(Raft.layer({ node: "a", nodes: ["a"], snapshotEvery: 2 })),
      Layer.provide([Layer.succeed(Storage, storage), Network.layerMemory()]),
      Layer.build,
      Effect.map(Context.get(KeyValue))
    )
    yield* Effect.scoped(
      Effect.flatMap(start, (store) => Effect.forEach([1, 2, 3, 4, 5], (n) => store.put("n", `${n}`)))
    )
    expect(disk.files).toEqual(["/a/journal-key-value/state/0/data.mdb"])
    expect(yield* Effect.scoped(Effect.flatMap(start, (store) => store.get("n")))).toEqual(Option.some("5"))
  })))

it.live("a map that is closed sets no timer", () =>
  simulated(Effect.gen(function*() {
    const disk = new StateDisk(Choice.random(1), { collectMillis: 100 })
    const { write } = yield* Effect.scoped(open(disk))
    // vitest restores each spy again after the file, and would leave the simulated function to later files
    const [simulatedTimer, timer] = [setTimeout, vi.fn()]
    globalThis.setTimeout = timer
    write(() => {})
    globalThis.setTimeout = simulatedTimer
    expect(timer).not.toHaveBeenCalled()
  })))

it.live("a map collects its changes also between two commits", () =>
  simulated(Effect.scoped(Effect.gen(function*() {
    const device = new StateDisk(Choice.random(1), { collectMillis: 100, delayMillis: 20 }).device()
    const opens = vi.spyOn(device, "open")
    const { data, write } = yield* Effect.provideService(DiskMap.engine.open("/state"), OtherDevice, device)
    const root = yield* Effect.promise<Root>(() => opens.mock.results[0]!.value)
    const commits = vi.spyOn(root, "batch")
    for (let i = 0; i < 1_000; i++) {
      write(() => data.set("key", String(i)))
      yield* Effect.sleep(1)
    }
    expect(commits.mock.calls.length).toBeGreaterThan(5)
    expect(commits.mock.calls.length).toBeLessThanOrEqual(10)
  }))))
