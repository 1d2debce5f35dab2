/**
 * Opens each epoch of a node in the log of decisions. The log then takes over, and the commits of earlier lifetimes are
 * completed.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { NodeId } from "../../../core/NodeId.js"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import { floorOf } from "../../../protocols/two-phase-commit/Decisions.js"
import type { Config, Reply, Request, State } from "../../../protocols/two-phase-commit/Types.js"
import type { Participant, SharedParticipant } from "../AtomicCommit.js"
import { unshared } from "./clusterWide.js"
import type { Work } from "./codec.js"
import type { Decider, Settled } from "./decider.js"
import type { Comparison } from "./disk.js"
import { covers, hostsIn } from "./labels.js"

interface Settings {
  readonly node: NodeId
  readonly participants: ReadonlyArray<Participant<never> | SharedParticipant>
  readonly config: Partial<Config>
}

interface Running extends Pick<Comparison, "compared"> {
  readonly state: () => State<Work> | undefined
  readonly insist: (request: Request<Work>) => Effect.Effect<Reply>
  readonly pause: Effect.Effect<void>
}

export class Opening {
  /** The last epoch whose opening has begun, and the last one that the log has opened. */
  begun = 0
  opened = 0

  constructor(
    private readonly settings: Settings,
    private readonly decider: Decider,
    private readonly disk: { floor: number },
    private readonly node: Running
  ) {}

  open(epoch: number): Effect.Effect<void> {
    if (epoch === this.begun) return Effect.void
    this.begun = epoch
    const { decider, node, settings } = this
    return Effect.ignore(Effect.gen({ self: this }, function*() {
      yield* node.compared
      const used = settings.config.mayForget === true ? floorOf(yield* decider.read, settings.node)?.epoch ?? 0 : 0
      let state = node.state()
      for (; state?.isOpen !== true; state = node.state()) yield* Effect.andThen(node.pause, node.compared)
      if (state.epoch !== epoch) return yield* this.open(state.epoch)
      if (used >= epoch) return yield* this.rise(used + 1)
      const { commits, floor } = yield* decider.open(settings.node, epoch, [...state.durable.commits])
      if (floor > epoch) return yield* this.rise(floor)
      this.opened = Math.max(this.opened, epoch)
      yield* Effect.forEach(commits, (commit) => this.complete(commit), { discard: true })
    }))
  }

  /** Any request moves a node that is below this epoch to a new range, which is then opened. */
  rise(floor: number): Effect.Effect<void> {
    this.disk.floor = Math.max(this.disk.floor, floor)
    return Effect.asVoid(this.node.insist({ _tag: "Recovered", transactions: [] }))
  }

  private complete(commit: Settled): Effect.Effect<unknown> {
    const { config, node, participants } = this.settings
    const ids = participants.map((one) => unshared(one).id)
    return config.mayForget === true && covers(ids, commit.participants, node) === false
      ? ObservedLog.warning(
        `The transaction ${commit.transaction} has committed with a participant that the node ${node} no longer has. ` +
          "It may keep its locks there until a node runs with that participant."
      )
      : this.node.insist({ ...commit, participants: hostsIn(commit.participants) })
  }
}
