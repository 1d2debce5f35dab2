/**
 * Stands between a protocol and its machine, and keeps a damaged state from both. If the state cannot be read at the
 * start, the protocol gets a placeholder for it (`StateMachine.isLost`). If a command meets damage, it has no result,
 * even if the machine has caught the error.
 *
 * @internal
 */
import * as Result from "effect/Result"
import type { PageLost } from "../../../../../core/Pages.js"
import type { Protocol, Vocabulary } from "../../../../../core/Protocol.js"
import * as Sessions from "../../../../../protocols/replication/Sessions.js"
import type { Image, StateMachine } from "../../../../../protocols/replication/Types.js"
import type { StorageCorrupt } from "../../../../../storage/StorageError.js"
import type { Versioned } from "../batch.js"
import { StateDamaged } from "../disk/damage.js"

export type Damage = PageLost | StorageCorrupt

/** The functions of the repair. Without one, as in the tools that read a data folder, errors remain as they are. */
export interface Watcher<S> {
  /** Returns why a state on disk cannot be used, if it cannot. */
  readonly check: (state: S) => StorageCorrupt | undefined
  /** The node starts without its state. */
  readonly onLost: (damage: Damage) => void
  /** The running node has met damage. */
  readonly onDamage: (damage: Damage) => void
  /** Returns the error with which the node ends because of damage, if it is ending. */
  readonly ending: () => unknown
  /** Returns the error with which a command ends that has met this damage. */
  readonly failure: (damage: Damage, thrown: unknown) => unknown
}

export class Guard<S> {
  watcher: Watcher<S> | undefined
  /** If it is set, the next start does not try to use the state. */
  knownDamage: Damage | undefined
  private placeholder: Versioned<S> | undefined
  /** The damage that was reported since the present call of the machine began. */
  private met: Damage | undefined
  /** Set during a start. */
  private stage: "first" | "again" | undefined

  readonly isLost = (state: Versioned<S>): boolean => state === this.placeholder

  /** Called by the storage. */
  readonly report = (damage: Damage): void => {
    this.met ??= damage
    if (this.stage === undefined) this.watcher?.onDamage(damage)
  }

  machine<C, R>(machine: StateMachine<Versioned<S>, C, R>): StateMachine<Versioned<S>, C, R> {
    const first = () => this.image(machine.initial, () => ({ state: machine.initial, sessions: [] })).state
    return {
      ...machine,
      get initial() {
        return first()
      },
      decode: (bytes) => this.image(machine.initial, () => machine.decode(bytes)),
      apply: (...given) => this.applying(() => machine.apply(...given)),
      isLost: this.isLost
    }
  }

  /**
   * A start reads the state, and may execute commands. If it meets damage, it is repeated with a placeholder. It has
   * written no record by then.
   */
  protocol<P extends Vocabulary>(protocol: Protocol<P>): Protocol<P> {
    return {
      ...protocol,
      start: (self, durable, out) => {
        const { watcher } = this
        this.stage = watcher && "first"
        try {
          this.met = this.knownDamage
          if (this.met !== undefined) throw this.met
          return protocol.start(self, durable, out)
        } catch (error) {
          if (watcher === undefined || this.met === undefined) throw error
          watcher.onLost(this.met)
          this.stage = "again"
          return protocol.start(self, durable, out)
        } finally {
          this.stage = this.knownDamage = undefined
        }
      }
    }
  }

  private image<R>(initial: Versioned<S>, read: () => Image<Versioned<S>, R>): Image<Versioned<S>, R> {
    if (this.stage === "again") {
      // it names the same state on disk, so that no copy takes that folder
      this.placeholder = { ...Result.getOrElse(Result.try(() => read().state), () => initial) }
      return { state: this.placeholder, sessions: Sessions.empty }
    }
    const image = read()
    if (this.stage === undefined) return image
    this.met ??= this.watcher?.check(image.state.state)
    if (this.met !== undefined) throw this.met
    return image
  }

  private applying<A>(apply: () => A): A {
    const { watcher } = this
    if (watcher === undefined) return apply()
    const ending = watcher.ending()
    if (ending !== undefined) throw ending
    this.takeMet()
    let result: A
    try {
      result = apply()
    } catch (error) {
      if (error instanceof StateDamaged) this.report(error)
      throw this.met === undefined ? error : watcher.failure(this.met, error)
    }
    if (this.met !== undefined) throw watcher.failure(this.met, undefined)
    return result
  }

  private takeMet(): void {
    this.met = undefined
  }
}
