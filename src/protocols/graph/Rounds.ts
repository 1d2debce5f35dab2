/**
 * The rounds of one job at one node: it computes a round when the messages of all partitions are here, keeps its own
 * messages for nodes that crash, and ends with the result.
 *
 * @since 0.2.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Millis, NodeContext, Outbox } from "../../core/Protocol.js"
import type { AnyComputation, Data, Said } from "./Computation.js"
import { copyOf } from "./Computation.js"
import { sentAfter, withSent } from "./internal/sent.js"
import type { Checkpoint, Job, Message, Task, Words, Work } from "./Words.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface Config {
  /**
   * Returns the task at partition `index` of `count`, or `undefined` for an unknown name. It is called at each step, so
   * the caller must keep what is costly to create.
   */
  readonly compute: (task: Task, index: number, count: number) => AnyComputation | undefined
  /** The number of rounds between two checkpoints. Defaults to no checkpoints. */
  readonly every?: number | undefined
  /** The time after which a node asks for missing messages. Defaults to 1,000 ms. */
  readonly patience?: Millis | undefined
  /**
   * Lets steps write into the memory of the last step. Use it only with a driver that never returns to an earlier
   * state, so neither with the checker nor with the simulator. Defaults to false.
   */
  readonly isInPlace?: boolean | undefined
  /** @internal */
  readonly packRounds?: number | undefined
}

type Out = Outbox<Words>
type Settings = { readonly [K in Exclude<keyof Config, "packRounds" | "patience">]-?: NonNullable<Config[K]> } & Config

/**
 * Maximum number of rounds that a peer may be ahead in the messages that are kept. Later ones are requested when they
 * are needed.
 */
const maxAhead = 1_024

/** Computes the rounds of a job at one node. Each method returns the job's next state, or `undefined` after its end. */
export class Rounds {
  constructor(private readonly config: Settings) {}

  private computationOf({ nodes, id }: NodeContext, { task }: Job): AnyComputation | undefined {
    return this.config.compute(task, nodes.indexOf(id), nodes.length)
  }

  /** Starts a job with the messages that arrived earlier. Returns `undefined` if the task is unknown here. */
  begin(self: NodeContext, work: Work, out: Out): Work | undefined {
    const turn = this.computationOf(self, work.job)?.start()
    return turn &&
      this.advance(self, this.turned(self, { ...work, round: -1, heard: [[], ...work.heard] }, turn, out), out)
  }

  /** Continues after a turn: with the next round, or with the end. */
  private turned(
    self: NodeContext,
    work: Work,
    { said, state }: { readonly said: Said | undefined; readonly state: Data },
    out: Out
  ): Work {
    const { job } = work
    const round = work.round + 1
    const heard = work.heard.slice(1)
    if (said === undefined) {
      const part = this.computationOf(self, job)!.result(state)
      if (job.leader !== self.id) out.send(job.leader, { _tag: "Part", job, part })
      return { ...work, round, heard: [], state: undefined, parts: placed(work.parts, indexOf(self, self.id), part) }
    }
    // a single node needs no messages
    const isAlone = self.nodes.length === 1
    const since = isAlone ? round : work.since
    const sent = withSent(isAlone ? { own: [] } : work, said, this.config)
    if (round > 0 && round % this.config.every === 0) {
      out.persist({ _tag: "Kept", checkpoint: { job, round, state: copyOf(state), own: sentAfter(sent, 0), since } })
    }
    tell(self, { _tag: "Said", job, round, said }, out)
    return {
      ...work,
      round,
      state,
      packs: sent.packs,
      own: sent.own,
      since,
      heard: [placed(heard[0] ?? [], indexOf(self, self.id), said), ...heard.slice(1)]
    }
  }

  /**
   * Computes as long as all messages of the round are here. A single node takes one turn of the driver for each round.
   */
  advance(self: NodeContext, work: Work, out: Out): Work {
    let now = work
    while (now.state !== undefined && isWhole(now.heard[0], self)) {
      if (self.nodes.length === 1 && now !== work) break
      now = this.step(self, now, now.state, now.heard[0] as ReadonlyArray<Said>, out) // complete, so no entry is missing
    }
    if (self.nodes.length === 1 && now.state !== undefined) out.setTimer("Next", 0)
    return now
  }

  private step(self: NodeContext, work: Work, state: Data, said: ReadonlyArray<Said>, out: Out): Work {
    const { job, own, round } = work
    out.emit({ _tag: "Round", request: work.client?.number, round, counts: sums(said) })
    // a node that has sent the messages of a checkpoint's round has this checkpoint on disk, so no node starts before
    // it again
    const isCommon = round > 0 && round % this.config.every === 0
    const kept = isCommon ? { ...work, packs: [], own: own.slice(-1), since: round } : work
    const turn = this.computationOf(self, job)!.step(this.config.isInPlace ? state : copyOf(state), said)
    return this.turned(self, kept, turn, out)
  }

  /** When all parts are here, answers the client and ends the job at all nodes. */
  finish(self: NodeContext, work: Work, out: Out): Work | undefined {
    if (work.job.leader !== self.id || work.client === undefined || !isWhole(work.parts, self)) return work
    // complete, so no entry is missing
    out.reply(work.client.id, { _tag: "Done", parts: work.parts as ReadonlyArray<Data> })
    return this.drop(self, work, out)
  }

  /**
   * The record goes first. Otherwise a restarted leader could wait forever for a job that the other nodes have
   * forgotten.
   */
  drop(self: NodeContext, work: Work, out: Out): undefined {
    if (work.round >= this.config.every) out.persist({ _tag: "Dropped", job: work.job })
    if (work.job.leader === self.id) tell(self, { _tag: "Over", job: work.job }, out)
  }

  private onSaid(self: NodeContext, work: Work, from: NodeId, round: number, said: Said, out: Out): Work {
    const ahead = round - work.round
    const index = indexOf(self, from)
    const isKnown = ahead < 0 || isOver(work, self) || work.heard[ahead]?.[index] !== undefined
    if (isKnown || ahead > maxAhead) return work
    const heard = [...work.heard]
    while (heard.length <= ahead) heard.push([])
    heard[ahead] = placed(heard[ahead]!, index, said)
    return this.advance(self, { ...work, heard }, out)
  }

  /** Applies a message to a job that this node may not know. */
  hear(
    self: NodeContext,
    known: Work | undefined,
    from: NodeId,
    message: Message,
    out: Out
  ): Work | undefined {
    const { job } = message
    if (message._tag === "Over") return known && job.leader === from ? this.drop(self, known, out) : known
    if (known === undefined && job.leader === self.id) {
      out.send(from, { _tag: "Over", job })
      return undefined
    }
    const isBegun = known !== undefined && !isWaiting(known, self)
    // only its leader can start a job; a delayed message of another node must not restart one that has ended
    const work = isBegun
      ? known
      : from === job.leader
      ? this.begin(self, known ?? workOf(job), out)
      : known ?? workOf(job)
    if (work === undefined) return undefined
    switch (message._tag) {
      case "Said":
        return this.finish(self, this.onSaid(self, work, from, message.round, message.said, out), out)
      case "Missing":
        if (isWaiting(work, self)) return known
        onMissing(self, work, from, message.round, out)
        return work
      case "Part":
        return this.finish(self, { ...work, parts: placed(work.parts, indexOf(self, from), message.part) }, out)
    }
  }

  /** Asks the nodes whose messages are missing. */
  ask(self: NodeContext, work: Work, out: Out): Work | undefined {
    const { client, job, round } = work
    const isLeader = job.leader === self.id
    // no client waits for it
    if (isLeader && client === undefined && isWhole(work.parts, self)) return this.drop(self, work, out)
    for (const to of isLeader || work.state !== undefined ? silent(self, work) : [job.leader]) {
      out.send(to, { _tag: "Missing", job, round })
    }
    return work
  }
}

/** Repeats what was sent from a round on. After the end, the leader gets the part instead. */
const onMissing = (
  self: NodeContext,
  { job, parts, since, ...work }: Work,
  from: NodeId,
  round: number,
  out: Out
): void => {
  const part = parts[indexOf(self, self.id)]
  if (part !== undefined && from === job.leader && round >= work.round) out.send(from, { _tag: "Part", job, part })
  else if (round >= since) {
    for (const [i, said] of sentAfter(work, round - since).entries()) {
      out.send(from, { _tag: "Said", job, round: round + i, said })
    }
  }
}

/**
 * Returns a job that has not started at this node.
 *
 * @internal
 */
export const workOf = (job: Job): Work => ({
  job,
  round: 0,
  state: undefined,
  packs: [],
  own: [],
  since: 0,
  heard: [],
  parts: [],
  client: undefined
})

/**
 * Continues a job from a checkpoint. The node repeats the message of the checkpoint, because a crash may have prevented
 * it, and asks the others for their messages of this round.
 *
 * @internal
 */
export const resumed = (self: NodeContext, { job, own, round, since, state }: Checkpoint, out: Out): Work => {
  const said = own[round - since]!
  tell(self, { _tag: "Said", job, round, said }, out)
  tell(self, { _tag: "Missing", job, round }, out)
  const heard = [placed([], indexOf(self, self.id), said)]
  return { ...workOf(job), round, state: copyOf(state), own, since, heard }
}

/**
 * Whether two jobs are the same: they have the same leader and number.
 *
 * @internal
 */
export const isSame = (a: Job, b: Job): boolean => a.number === b.number && a.leader === b.leader

/**
 * Returns the position of a node in the cluster, or -1.
 *
 * @internal
 */
export const indexOf = (self: NodeContext, node: NodeId): number => self.nodes.indexOf(node)

const isWaiting = (work: Work, self: NodeContext): boolean => work.state === undefined && !isOver(work, self)

const isOver = ({ parts }: Work, self: NodeContext): boolean => parts[indexOf(self, self.id)] !== undefined

const isWhole = (positions: ReadonlyArray<unknown> = [], { nodes }: NodeContext): boolean =>
  nodes.every((_, index) => positions[index] !== undefined)

/**
 * Returns the nodes whose messages, or at the end whose parts, are missing.
 *
 * @internal
 */
export const silent = (self: NodeContext, { heard, parts, state }: Work): ReadonlyArray<NodeId> =>
  self.nodes.filter((_, index) => (state === undefined ? parts : heard[0] ?? [])[index] === undefined)

const placed = <A>(positions: ReadonlyArray<A | undefined>, index: number, value: A): ReadonlyArray<A | undefined> => {
  const all = [...positions]
  while (all.length < index) all.push(undefined)
  all[index] = value
  return all
}

const tell = ({ id, nodes }: NodeContext, message: Message, out: Out): void => {
  for (const to of nodes) if (to !== id) out.send(to, message)
}

const sums = (said: ReadonlyArray<Said>): ReadonlyArray<number> =>
  said[0]!.counts.map((_, count) => said.reduce((sum, { counts }) => sum + counts[count]!, 0))
