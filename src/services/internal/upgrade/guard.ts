/**
 * Keeps the callers of a replica from seeing a state that a crash could still take back.
 *
 * @internal
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Scope from "effect/Scope"
import type { ProposeOptions, ReadLevel, Replica } from "../../ReplicatedStateMachine.js"
import { Unavailable } from "../../ReplicatedStateMachine.js"
import type { Machine } from "../../StateMachine.js"
import type { Settings } from "../algorithm.js"
import { HeldCalls } from "./HeldCalls.js"

/** The functions of its replica that it uses. */
export interface Port {
  /** Whether converted values wait for their snapshot. */
  readonly isSaving: () => boolean
  readonly now: () => number
}

/** Why calls wait. `undefined` if they do not. */
interface Obstacles<C> {
  readonly ofCommand: (command: C) => Unavailable | undefined
  readonly ofRead: (level: ReadLevel | undefined) => Unavailable | undefined
}

const isLocal = (level: ReadLevel | undefined): boolean => level === "stale" || level === "sequential"

export const guarded = <S, C, R>(
  replica: Replica<S, C, R>,
  machine: Machine<S, C, R>,
  settings: Pick<Settings, "maxPending" | "timeout">,
  { isSaving, now }: Port
): Effect.Effect<Replica<S, C, R>, never, Scope.Scope> =>
  Effect.gen(function*() {
    if (machine.isInitialFixed === true) return replica // its Schemas are those of Synod
    const held = new HeldCalls(yield* Effect.runtime<never>(), now, settings.maxPending)
    yield* Effect.addFinalizer(() => Effect.sync(() => held.stop()))
    const noLeader = new Unavailable({ reason: "NoLeader" })
    const saving = () => isSaving() ? noLeader : undefined
    return holding(replica, held, settings.timeout, {
      ofCommand: saving,
      ofRead: (level) => isLocal(level) ? undefined : saving()
    })
  })

const holding = <S, C, R>(
  replica: Replica<S, C, R>,
  held: HeldCalls,
  defaultMillis: number,
  { ofCommand, ofRead }: Obstacles<C>
): Replica<S, C, R> => {
  /** Succeeds with the time that is left when the obstacle is gone. */
  const passed = (obstacle: () => Unavailable | undefined, { timeout = defaultMillis }: ProposeOptions = {}) =>
    Effect.async<number, Unavailable>((resume) =>
      held.submit(
        { obstacle, run: (left) => resume(Effect.succeed(left)), fail: (error) => resume(Effect.fail(error)) },
        Duration.toMillis(timeout)
      )
    )
  return {
    ...replica,
    propose: (command, options) =>
      Effect.suspend(() =>
        ofCommand(command) === undefined
          ? replica.propose(command, options)
          : Effect.flatMap(
            passed(() => ofCommand(command), options),
            (timeout) => replica.propose(command, { ...options, timeout })
          )
      ),
    read: (f, options) =>
      Effect.suspend(() =>
        ofRead(options?.level) === undefined
          ? replica.read(f, options)
          : Effect.flatMap(
            passed(() => ofRead(options?.level), options),
            (timeout) => replica.read(f, { ...options, timeout })
          )
      ),
    unsafePropose: (command, onDone, timeoutMillis = defaultMillis) =>
      ofCommand(command) === undefined ? replica.unsafePropose(command, onDone, timeoutMillis) : held.submit({
        obstacle: () => ofCommand(command),
        run: (left) => replica.unsafePropose(command, onDone, left),
        fail: (error) => onDone(Exit.fail(error))
      }, timeoutMillis),
    unsafeRead: (f, onDone, level, timeoutMillis = defaultMillis) =>
      ofRead(level) === undefined ? replica.unsafeRead(f, onDone, level, timeoutMillis) : held.submit({
        obstacle: () => ofRead(level),
        run: (left) => replica.unsafeRead(f, onDone, level, left),
        fail: (error) => onDone(Exit.fail(error))
      }, timeoutMillis)
  }
}
