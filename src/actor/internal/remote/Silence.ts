/**
 * Finds out whether a node still answers while publishers wait for it. A full mailbox and a dead node both withhold
 * credit, and the failure detector needs seconds to tell them apart. So this probes the node at each poll.
 *
 * A publisher waits for a node that answers. To a silent node its messages leave without credit, in their order, so
 * that a short pause loses nothing. When that allowance is used up and the node stays silent, they become dead letters.
 */
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import type { Link } from "./Link.js"

/** The polls without an answer after which a node is silent, and after which it is given up. A poll takes up to 50 ms. */
const silentPolls = 4
const givenUpPolls = 12

/** What may leave without credit between two answers. */
const maxMessages = 65_536
const maxBytes = 8 * 1024 * 1024

export class Silence {
  private polls = 0
  /** The lane in which a publisher has waited last. */
  private lane: number | undefined = undefined
  /** What has left without credit since the last answer. */
  private messages = 0
  private bytes = 0

  /** `onPoll` lets the waiting publishers continue if they may, and returns whether some still wait. */
  constructor(private readonly link: Link, private readonly onPoll: () => boolean) {}

  get isSilent(): boolean {
    return this.polls >= silentPolls
  }

  get isGivenUp(): boolean {
    return this.polls >= givenUpPolls
  }

  get hasAllowance(): boolean {
    return this.messages < maxMessages && this.bytes < maxBytes
  }

  /** Counts a message that has left without credit. */
  spend(bytes: number): void {
    this.messages++
    this.bytes += bytes
  }

  /** Probes the node while publishers wait. A thread and its host do not lose each other. */
  watch(lane: number): void {
    this.lane = lane
    if (!this.link.host.isThreadLink) this.link.host.poll(this.poll)
  }

  /** Called when a message has left with credit. Another lane may have credit left although the node is dead. */
  onSent(lane: number): void {
    if (lane === this.lane) this.end()
  }

  /** Called when the node has answered. */
  end(): void {
    this.polls = 0
    this.messages = 0
    this.bytes = 0
  }

  /** Called when the session ends. */
  lose(): void {
    const { link: { host, node }, messages } = this
    this.end()
    if (messages === 0) return
    host.system.background(
      ObservedLog.warning(`${node} is lost, and may have missed the last ${messages} messages published to it`)
    )
  }

  private readonly poll = (): boolean => {
    if (this.polls++ > 0 && this.link.isLinked) this.link.request({ _tag: "Repeat" })
    return this.onPoll()
  }
}
