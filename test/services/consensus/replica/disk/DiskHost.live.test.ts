/** The folders of the states that a node receives. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Scope from "effect/Scope"
import * as fs from "node:fs"
import * as os from "node:os"
import * as path from "node:path"
import * as NodeId from "synod/core/NodeId"
import * as DiskMap from "synod/services/consensus/DiskMap"
import { DiskHost, Held } from "synod/services/consensus/internal/replica/disk/host"
import type { PieceSent } from "synod/services/consensus/internal/replica/disk/messages"
import { PieceWanted } from "synod/services/consensus/internal/replica/disk/messages"
import type { Received } from "synod/services/consensus/internal/replica/machine"
import type { Journal } from "synod/storage/Storage"

const temporary = Effect.acquireRelease(
  Effect.sync(() => fs.mkdtempSync(path.join(os.tmpdir(), "synod-disk-"))),
  (directory) => Effect.promise(() => fs.promises.rm(directory, { recursive: true, force: true, maxRetries: 5 }))
)

/** Begins to receive a state, and gives it up. */
const giveUpCopy = <T>(host: DiskHost<T>) =>
  Effect.gen(function*() {
    const steps = host.receive(host.initial, NodeId.make("b"), 1)
    const copying = yield* Effect.forkChild(steps.next().value as Effect.Effect<void, unknown>)
    yield* Effect.raceFirst(
      Effect.repeat(Effect.sleep(1), { until: () => host.progress() !== undefined }),
      Fiber.join(copying)
    )
    yield* Fiber.interrupt(copying)
    steps.return(undefined as never)
  })

it.live("a lifetime ends only when its deletions have ended", () =>
  Effect.gen(function*() {
    const folder = yield* temporary
    const [began, mayEnd] = [yield* Latch.make(), yield* Latch.make()]
    const { engine } = DiskMap
    const slowClose = Effect.addFinalizer(() => Effect.andThen(began.open, mayEnd.await))
    const host = new DiskHost({
      ...engine,
      open: (directory: string) =>
        Effect.tap(engine.open(directory), path.basename(directory) === "1" ? slowClose : Effect.void)
    })
    const lifetime = yield* Scope.make()
    yield* Scope.provide(host.open({ folder, recovered: { incarnation: 1 } } as Journal, "a"), lifetime)
    yield* giveUpCopy(host)
    yield* began.await
    yield* Scope.addFinalizer(lifetime, mayEnd.open)
    yield* Scope.close(lifetime, Exit.void)
    expect(fs.readdirSync(`${folder}/state`)).toEqual(["0"])
  }))

it.live("a copy that is given up while its state is being opened leaves no folder", () =>
  Effect.gen(function*() {
    const folder = yield* temporary
    const began = yield* Latch.make()
    const { engine } = DiskMap
    const slowOpening = Effect.andThen(began.open, Effect.sleep(20))
    const host = new DiskHost({
      ...engine,
      open: (directory: string) =>
        Effect.tap(engine.open(directory), path.basename(directory) === "1" ? slowOpening : Effect.void)
    })
    yield* host.open({ folder, recovered: { incarnation: 1 } } as Journal, "a")
    const steps = host.receive(host.initial, NodeId.make("b"), 1)
    const copying = yield* Effect.forkChild(steps.next().value as Effect.Effect<void, unknown>)
    yield* began.await
    yield* Fiber.interrupt(copying)
    steps.return(undefined as never)
    const states = Effect.delay(Effect.sync(() => fs.readdirSync(`${folder}/state`)), 5)
    yield* Effect.repeat(states, { until: ({ length }) => length === 1, times: 2_000 })
    expect(yield* states).toEqual(["0"])
  }))

it.live("a copy that starts again does not use the folder that is being deleted", () =>
  Effect.gen(function*() {
    const folder = yield* temporary
    const opened: Array<string> = []
    const { engine } = DiskMap
    const host = new DiskHost({
      ...engine,
      open: (directory: string) =>
        Effect.tap(engine.open(directory), () => Effect.sync(() => opened.push(path.basename(directory))))
    })
    yield* host.open({ folder, recovered: { incarnation: 1 } } as Journal, "a")
    yield* giveUpCopy(host)
    yield* giveUpCopy(host)
    expect(opened).toEqual(["0", "1", "2"])
    yield* Effect.repeat(Effect.sleep(1), { until: () => fs.readdirSync(`${folder}/state`).length === 1 })
  }))

it.live("a member that replaces its state tells those that copy it that the copy has ended", () =>
  Effect.gen(function*() {
    const folder = yield* temporary
    const host = new DiskHost(DiskMap.engine)
    const sent: Array<PieceSent> = []
    host.connect(() => ({ send: (_, message) => void sent.push(message) }))
    for (const state of [0, 1]) fs.mkdirSync(`${folder}/state/${state}`, { recursive: true })
    yield* host.open({ folder, recovered: { incarnation: 2 } } as Journal, "a")
    host.initial.write((data) => ["a", "b", "c"].forEach((key) => data.set(key, "x".repeat(300_000))))
    yield* host.flush
    host.received(NodeId.make("b"), new PieceWanted(5, 0))
    yield* host.installed(new Held(host, 1, 0))
    host.received(NodeId.make("b"), new PieceWanted(5, 1))
    expect(sent.map(({ bytes, isEnd }) => [bytes !== undefined, isEnd])).toEqual([[true, false], [false, false]])
  }))

it.live("an installed copy stays, although a node under repair still shows its lost state", () =>
  Effect.gen(function*() {
    const [sender, receiver] = [new DiskHost(DiskMap.engine), new DiskHost(DiskMap.engine)]
    const [a, b] = [NodeId.make("a"), NodeId.make("b")]
    const folder = yield* temporary
    yield* sender.open({ folder: yield* temporary, recovered: { incarnation: 1 } } as Journal, a)
    const linksTo = (other: typeof sender, from: NodeId.NodeId) => () => ({
      reachable: () => true,
      peer: () => ({ protocol: 5, declaration: undefined }),
      send: (_: unknown, message: unknown) => void setImmediate(() => other.received(from, message))
    })
    sender.connect(linksTo(receiver, a))
    receiver.connect(linksTo(sender, b))
    yield* Effect.scoped(Effect.gen(function*() {
      yield* receiver.open({ folder, recovered: { incarnation: 1 } } as Journal, b)
      const steps = receiver.receive(receiver.initial, a, 0)
      yield* steps.next().value as Effect.Effect<void, unknown>
      const { release, state } = steps.next().value as Received<typeof receiver.initial>
      void receiver.installed(state)
      receiver.see(receiver.initial)
      release()
    }))
    expect(fs.readdirSync(`${folder}/state`)).toContain("1")
  }))

it.live("a received state closes only after the parts of the node that use it", () =>
  Effect.gen(function*() {
    const folder = yield* temporary
    const ends: Array<string> = []
    const { engine } = DiskMap
    const noting = (name: string) => Effect.addFinalizer(() => Effect.sync(() => ends.push(name)))
    const host = new DiskHost({
      ...engine,
      open: (directory: string) => Effect.tap(engine.open(directory), noting(path.basename(directory)))
    })
    yield* Effect.scoped(Effect.gen(function*() {
      yield* host.open({ folder, recovered: { incarnation: 1 } } as Journal, "a")
      yield* noting("node")
      const steps = host.receive(host.initial, NodeId.make("b"), 1)
      yield* Effect.forkScoped(steps.next().value as Effect.Effect<void, unknown>)
      yield* Effect.repeat(Effect.sleep(1), { until: () => host.progress() !== undefined })
    }))
    expect(ends).toEqual(["node", "1", "0"])
  }))
