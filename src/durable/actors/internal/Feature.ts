/**
 * How a feature attaches to the core. The core is the folders `activation` and `step`: it has mailboxes, runs handlers and
 * commits their steps, and it calls features only through this interface. `features.ts` lists them.
 *
 * A node has one object for each feature. All hooks are optional, and run in the order of that list. A hook must not throw
 * unless its description says so: the node would take that for a defect, and reload the partition from the store.
 */
import type * as Cause from "effect/Cause"
import type * as Effect from "effect/Effect"
import type { CollectionSchemas } from "../../../actor/declare/internal/collections.js"
import type { Tagged } from "../../../actor/internal/types.js"
import type { TaskKeys } from "../../../cluster/contract/actors/data.js"
import type { Holder } from "../../../services/internal/heldLocks.js"
import type { Actor, Admission, Arrival, FailureHooks, MailboxItem, Stopping } from "./activation/types.js"
import type { Environment } from "./partition/Environment.js"
import type { Delivery, Epoch } from "./partition/Epoch.js"
import type { RowLocks } from "./partition/RowLocks.js"
import type * as records from "./rows/records.js"
import type { Draft } from "./step/Draft.js"
import type { Input } from "./step/Input.js"
import type { Outbox } from "./step/Outbox.js"
import type { Restored, RestoredPart } from "./step/prepared.js"
import type { Result } from "./step/Result.js"
import type { Subject } from "./step/Subject.js"
import type { SelfWith } from "./types.js"

export type Self = SelfWith<Tagged, unknown, Tagged, CollectionSchemas>

/** A partition that this node owns. The object lasts for one epoch. */
export interface Partition {
  readonly epoch: Epoch
  readonly locks: RowLocks
  /** The activations, by the keys of their actors. */
  readonly actors: ReadonlyMap<string, Actor>
}

export type RequestHandlers = {
  readonly [Tag in Exclude<records.Body["_tag"], "Message">]?: (
    partition: Partition,
    delivery: Delivery,
    body: records.BodyOf<Tag>
  ) => void
}

/** Something that an actor fails to get done. Operators see the actor as stuck, with this reason. */
export interface Trouble {
  readonly type: string
  readonly id: string
  /** A clause such as `the job Charge has failed 3 times: no connection`. */
  readonly reason: string
  /** The title by which `reason` names a task, if the trouble is that of a task. */
  readonly task?: string | undefined
  /** The keys of that task. An inherited trouble lacks them. */
  readonly keys?: TaskKeys | undefined
  /** The number of the tasks of a shard that have this trouble, if `reason` is one example of them. The default is 1. */
  readonly count?: number | undefined
  /** The monotonic time of the first attempt, and not of the present one. */
  readonly since: number
  /** True if it only takes long, within a limit that the application has set. It is then shown, but is no problem. */
  readonly isSlow?: boolean
  /** True if it is about code that is still running, which a pause does not stop. A paused actor has no other troubles. */
  readonly isRunning?: boolean
  /** True if it is the present step or wait of the actor, which has not ended. */
  readonly isStep?: boolean
  /** True if it is the lock of a transaction. */
  readonly isLock?: boolean
  /** One of `topics`. The next owner of the partition inherits a trouble that has one. */
  readonly topic?: string | undefined
  /** The topic of a more general trouble of the actor, whose reason would only repeat this one. */
  readonly covers?: string | undefined
  /** True if only an earlier owner has seen it. */
  readonly isInherited?: boolean
}

export interface Feature extends FailureHooks {
  // ---- A partition. To learn of its end, add a function to `epoch.onClose`.

  /** This node has become the owner. No step of the epoch has been taken yet. */
  open?(partition: Partition): void
  /** Handlers for the requests from other nodes that are not messages for a mailbox. */
  readonly requests?: RequestHandlers
  /** A message or a request of a virtual actor has arrived. Returns true if the feature has declined it. */
  receiveFenced?(epoch: Epoch, delivery: Delivery, body: records.Body, holder: Holder): boolean
  /** A call or a send has arrived. Returns true if the feature takes it over, to answer it or to offer it later. */
  receive?(partition: Partition, item: Arrival): boolean
  /** Does the work that is due. Returns the milliseconds until more is, so that an idle node can rest. */
  tick?(): number
  /** Called for each partition at each heartbeat of the node. */
  heartbeat?(partition: Partition): void
  /** True if a stored delay is measured by `epoch.age`. The core then stores that age regularly, for the next owner. */
  needsAge?(epoch: Epoch): boolean
  /** The handover of a partition has begun. Its actors are still served. */
  onHandover?(epoch: Epoch): void
  /** True if a handover should wait for this feature, for at most `handoverTimeout`. The actors are served meanwhile. */
  delaysHandover?(epoch: Epoch): boolean
  /** The partition moves now. The steps that this hook submits are the last of the epoch. */
  drain?(partition: Partition): void
  /** True if other partitions still rely on the epoch of one that has stopped its actors. Its end waits briefly for them. */
  needsEpoch?(epoch: Epoch): boolean
  /**
   * Returns what is stuck at this feature, also between its attempts and while its actor sleeps. The feature decides what is
   * worth reporting. Reports and metrics call this every few seconds, so it must only read memory.
   */
  troubles?(partition: Partition): Iterable<Trouble>

  // ---- An activation

  /** Returns what must be read from the store before the actor can start with this row. It is then asked again. */
  prepare?(actor: Actor, row: records.ActorRow): Effect.Effect<unknown, unknown> | undefined
  /** The state has been decoded. If this throws, the actor refuses its messages with that error. */
  start?(actor: Actor): void
  /** The activation cannot run its actor, and refuses all messages. The next message gets a new activation. */
  onProblem?(actor: Actor, problem: string): void
  /** True if the actor must stay in memory although it is idle. */
  keepsAwake?(actor: Actor): boolean
  /** The activation ends, because its actor sleeps or moves. */
  stop?(actor: Actor): void

  // ---- An item of a mailbox

  /** The item has entered the mailbox. */
  onOffer?(actor: Actor, item: MailboxItem): void
  /** The handler of the item is about to begin, and the core has no objection. Returns undefined to let it. */
  admit?(actor: Actor, item: MailboxItem): Admission | undefined
  /** True if the feature would try a stored message again for minutes or longer. The keys of its handler's calls then last a day. */
  retriesForLong?(actor: Subject, input: Input): boolean
  /** An attempt has ended. `endedAt` is a monotonic time. */
  onAttempt?(actor: Actor, item: MailboxItem, result: Result, millis: number, endedAt: number): void
  /** The item leaves the actor without a step. `onEnd` follows. */
  onDecline?(actor: Actor, item: MailboxItem, reason: records.Refusal, detail: string): void
  /** Its attempt has crashed. Returns true if the feature has ended the item. Otherwise the item follows the supervision. */
  onCrash?(actor: Actor, item: MailboxItem, cause: Cause.Cause<unknown>): boolean
  /** The item has left the actor, with a step or with a refusal. */
  onEnd?(actor: Actor, item: MailboxItem): void

  // ---- A step. A feature takes part in its commit through a `StepPart`.

  /** Returns members of `self`. `current` returns the draft of the running step, and throws outside of a step. */
  self?(actor: Subject, current: () => Draft): Partial<Self>
  /** The step deletes its actor. The handler may still use `self` afterwards. */
  onDelete?(draft: Draft): void
  /** The last chance to add a part, for features that follow steps in which `self` was not used. It may throw. */
  afterHandler?(draft: Draft): void
  /**
   * A step that was only prepared is about to be applied, perhaps by a later owner. A feature whose part has an `apply` or a
   * `committed` rebuilds them here, from the rows and the intents of that step.
   */
  restore?(step: Restored): RestoredPart | undefined
}

/** The core, as features see it. */
export interface Host {
  readonly env: Environment
  readonly outbox: Outbox
  readonly partitions: ReadonlyMap<number, Partition>
  /** All features. The list does not exist yet while they are constructed. */
  readonly features: ReadonlyArray<Feature>
  /** Returns the activation of an actor, and loads it if it sleeps. Returns undefined if the partition is moving away. */
  wake(epoch: Epoch, type: string, id: string): Actor | undefined
  /** Puts an item into the mailbox of an actor. If the partition is moving away, the item is left to the next owner. */
  offer(epoch: Epoch, type: string, id: string, item: MailboxItem): void
  /** Returns true if this node has the type. Otherwise it tells the caller to wait for a host that has it. */
  requireType(epoch: Epoch, delivery: Delivery, type: string): boolean
  stop(actor: Actor): void
  readonly stops: {
    /** The stops that have not ended, the oldest first. */
    ofType(name: string): ReadonlySet<Stopping>
    /** Lets an actor wake although the finalizers of its last activation still run. Returns false if none do. */
    leave(actorKey: string): boolean
  }
  /** Adds to the memory that counts against `maxAwakeBytes`, or subtracts from it. */
  readonly onResize: (bytes: number) => void
}
