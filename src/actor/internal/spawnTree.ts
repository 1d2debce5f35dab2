/** The first start of a declared tree: a group, a pool or a router, with all that is below it. */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import { SpawnError } from "../ActorError.js"
import * as Supervision from "../Supervision.js"
import { ownerOf } from "./actorFiber.js"
import { behaviorOf } from "./behavior.js"
import type { Cell } from "./Cell.js"
import { type AnyFiber, fork } from "./fiber.js"
import { GroupImpl } from "./GroupLifecycle.js"
import type { SystemImpl } from "./SystemImpl.js"
import type { ActorRef, AnyGroup, AnyRouter, AnySpec, SpawnOptions } from "./types.js"

/** Hears of the cell of an actor before its `initial` runs. */
type Prepare = (cell: Cell) => void

/**
 * Starts a tree as a child of the actor in which the caller runs, or else at the root. The caller knows the types: the
 * result is the `GroupRef` of a group, and the ref of a router.
 */
export const spawnTree = <A, E, R>(
  system: SystemImpl,
  tree: AnyGroup | AnyRouter,
  name: string | undefined,
  prepare?: Prepare
): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) => {
    const owner = ownerOf(fiber as AnyFiber)
    const started = start(system, owner?.system === system ? owner : undefined, tree, { name }, prepare)
    return started as Effect.Effect<A, E, R>
  })

/** Runs a spawn, and stops its actor when the Scope closes. No interruption can come between the two. */
export const withScope = <A, E, R>(
  system: SystemImpl,
  spawn: (prepare: Prepare) => Effect.Effect<A, E, R>
): Effect.Effect<A, E, R | Scope.Scope> =>
  Effect.flatMap(Effect.scope, (outer) => {
    let spawned: Cell | undefined
    const register = Effect.gen(function*() {
      const cell = spawned
      if (cell === undefined || cell.terminated !== undefined) return
      // a Scope of its own, so that a lasting one does not keep the actors that have terminated
      const scope = Scope.forkUnsafe(outer)
      ;(cell.watchers ??= new Set()).add(() => fork(cell.inherited, Scope.close(scope, Exit.void)))
      yield* Scope.addFinalizer(scope, system.stop(cell, undefined))
    })
    return Effect.ensuring(spawn((cell) => spawned = cell), register)
  })

const groupBehavior = behaviorOf("group", { initial: () => undefined })

/** If a child fails to start, or the caller is interrupted, the earlier ones are stopped in reverse order. */
const start = (
  system: SystemImpl,
  parent: Cell | undefined,
  tree: AnyGroup | AnyRouter,
  { name, shutdown }: SpawnOptions,
  prepare: Prepare | undefined
): Effect.Effect<unknown, unknown, unknown> =>
  Effect.uninterruptibleMask((restore) =>
    Effect.gen(function*() {
      const group = "open" in tree ? tree.routees : tree
      const ref = yield* system.spawn(parent, groupBehavior, { name, shutdown: shutdown ?? group.shutdown }, prepare)
      const cell = ref as Cell // the cell is the ref (see ActorRef.ts)
      const lifecycle = new GroupImpl(cell, group, "open" in tree)
      const children: Record<string, unknown> = {}

      const startAll = Effect.forEach(group.children, (entry) => {
        const spec = typeof entry === "function" ? entry({ ...children } as never) : entry // `add` has typed them
        return Effect.map(startChild(system, cell, lifecycle, spec), (child) => {
          children[spec.id] = child
        })
      }, { concurrency: lifecycle.concurrency, discard: true })
      const started = Effect.catchIf(startAll, () => cell.verdict !== undefined, () => Effect.void).pipe(
        Effect.andThen(Effect.suspend(() => {
          const { path, verdict } = cell
          if (verdict?._tag !== "Failed") return Effect.sync(() => lifecycle.onStarted())
          return Effect.fail(new SpawnError({ path, reason: "StartFailed", cause: verdict.cause }))
        }))
      )
      yield* Effect.onError(restore(started), () => system.stop(ref, undefined))

      if (!("open" in tree)) return { ref, children }
      yield* tree.open(ref, Object.values(children) as Array<ActorRef<never>>) // routees are plain actors
      return ref
    })
  )

const startChild = (
  system: SystemImpl,
  parent: Cell,
  lifecycle: GroupImpl,
  spec: AnySpec
): Effect.Effect<unknown, unknown, unknown> => {
  const { behavior, drain, id: name, mailbox, shutdown } = spec
  const adopt = (child: Cell) => lifecycle.adopt(child, spec)
  return "definition" in behavior
    ? system.spawn(parent, behavior, { name, mailbox, drain, shutdown, supervision: Supervision.stop }, adopt)
    : start(system, parent, behavior, { name, shutdown }, adopt)
}
