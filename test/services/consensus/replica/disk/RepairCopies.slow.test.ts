/** A member has lost its state on disk, and something goes wrong while it copies that of another member. */
import { Context, Effect, Exit, Layer, Schema, Scope } from "effect"
import * as Choice from "synod/core/Choice"
import { StateDisk } from "synod/lab/testing/internal/states/StateDisk"
import * as Network from "synod/network/Network"
import * as DiskMap from "synod/services/consensus/DiskMap"
import * as DiskState from "synod/services/DiskState"
import * as Raft from "synod/services/Raft"
import { Consensus } from "synod/services/ReplicatedStateMachine"
import * as MemoryDisk from "synod/storage/MemoryDisk"
import { Storage, type StorageService } from "synod/storage/Storage"
import { expect, it } from "vitest"
import { simulate } from "../../../../lab/testing/nodesSupport.js"
import { quiet } from "../../../support.js"

const withRepairs = (program) => simulate(program, 1, { allowsDefect: (defect) => defect?._tag === "RepairRestart" })

const nodes = ["a", "b", "c"]

interface Faults {
  /** Called for each piece of a copy that arrives. */
  readonly losesPiece?: () => boolean
  /** Called for each write to the journal, which becomes durable in any case. */
  readonly losesAcknowledgement?: () => boolean
}

const memberOf = (node: string, network: Context.Context<Network.Network>) => {
  const [states, { storage }] = [new StateDisk(Choice.random(1)), MemoryDisk.make()]
  const start = Effect.fnUntraced(function*({ losesAcknowledgement, losesPiece }: Faults = {}) {
    const open: StorageService["open"] = (options) =>
      Effect.map(storage.open(options), (journal) => ({
        ...journal,
        unsafeAppend: (frame, done) => journal.unsafeAppend(frame, losesAcknowledgement?.() === true ? () => {} : done)
      }))
    const engine: typeof DiskMap.engine = {
      open: (folder) =>
        Effect.map(DiskMap.engine.open(folder), (state) => ({
          ...state,
          add: (piece) => losesPiece?.() === true ? Effect.void : state.add(piece)
        }))
    }
    const ground = Layer.succeedContext(Context.add(network, Storage, states.under({ ...storage, open })))
    const scope = yield* Effect.acquireRelease(Scope.make(), (own) => Scope.close(own, Exit.void))
    const built = yield* Layer.buildWithScope(Layer.provide(Raft.layer({ node, nodes }), ground), scope)
    const replica = yield* DiskState.replicate(Context.get(built, Consensus), "keys", {
      engine,
      command: Schema.String,
      result: Schema.Void,
      apply: (map, key) => map.set(key, "present")
    }).pipe(Scope.provide(scope))
    return { replica, stop: Scope.close(scope, Exit.void) }
  })
  return { start, states }
}

/** Returns how to start a follower whose state is erased, and how to stop the two others. */
const afterLoss = Effect.gen(function*() {
  const network = yield* Layer.build(Network.layerMemory({ serialise: true }))
  const members = nodes.map((node) => memberOf(node, network))
  const running = yield* Effect.forEach(members, ({ start }) => start())
  yield* running[0]!.replica.propose("key")
  const statuses = yield* Effect.delay(Effect.forEach(running, ({ replica }) => replica.status), "1 second")
  const follower = statuses.findIndex(({ role }) => role === "follower")
  yield* running[follower]!.stop
  members[follower]!.states.erase()
  return { start: members[follower]!.start, stopOthers: Effect.forEach(running, ({ stop }) => stop) }
})

it("a member keeps a received state if it ends before it knows whether its journal names that state", () =>
  withRepairs(quiet(Effect.gen(function*() {
    const { start, stopOthers } = yield* afterLoss
    let hasCopy = false
    const first = yield* start({
      losesPiece: () => {
        hasCopy = true
        return false
      },
      losesAcknowledgement: () => hasCopy
    })
    yield* Effect.sleep("2 seconds")
    expect((yield* first.replica.status).repair).toMatchObject({ isComplete: false })
    yield* stopOthers
    yield* first.stop
    const { replica } = yield* start()
    expect((yield* Effect.delay(replica.status, "1 second")).repair).toBeUndefined()
    expect(yield* replica.read((map) => map.get("key"), { level: "stale" })).toBe("present")
  }))))

it("the status names a failed transfer only until a state is installed, also if no command follows", () =>
  withRepairs(quiet(Effect.gen(function*() {
    const { start } = yield* afterLoss
    let isLosing = true
    const { replica } = yield* start({ losesPiece: () => isLosing })
    const before = yield* Effect.delay(replica.status, "2 seconds")
    expect(before.catchUp?.problem).toContain("has other data")
    isLosing = false
    const after = yield* Effect.delay(replica.status, 20).pipe(
      Effect.repeat({ until: ({ repair }) => repair?.isComplete === true }),
      Effect.timeout("1 minute")
    )
    expect(after.applied).toBe(before.applied)
    expect(after.catchUp).toBeUndefined()
  }))))
