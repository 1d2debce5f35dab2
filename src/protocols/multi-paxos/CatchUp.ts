/**
 * How nodes of different configurations work together. A node of a later configuration sends the entries that were
 * decided in the previous one, even if it is no longer a member.
 *
 * ```
 * any -> behind:    anything with a ballot of a later configuration
 * behind -> ahead:  Pull(from where) ... <- Suffix(decided entries, up to the stop sign) | Image(chunk)       until it is in the same configuration
 * ahead -> behind:  Refused(promised)                                                 to a node that still requests promises in the earlier one
 * ```
 * A decided entry is final, so it needs no ballot and no quorum. One node sends it, and if that node stops answering,
 * another one is asked.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import * as Ballots from "../paxos/Ballot.js"
import { decide } from "./Applying.js"
import type { Config } from "./Config.js"
import * as Elections from "./Election.js"
import { receive, sendImage } from "./Images.js"
import { silent } from "./Leadership.js"
import type { Draft, Msg, Out } from "./Node.js"
import { copy, extend, promise, sizeOf, stepDown } from "./Node.js"
import type { Message, State } from "./Types.js"

type Balloted<C, R> = Exclude<
  Message<C, R>,
  { readonly _tag: "Forward" | "Forwarded" | "Hello" | "Known" | "Welcome" }
>

/**
 * Returns the ballot of a message. It identifies the configuration of the sender.
 *
 * @internal
 */
export const ballotOf = (message: Balloted<unknown, unknown>): Ballots.Ballot =>
  message._tag === "Alive" ? message.leader : message._tag === "Refused" ? message.promised : message.ballot

/**
 * Whether a node has promised a later configuration than the one that it is in. It was admitted there and lacks the log
 * before it. Until it has that log, it neither promises nor accepts.
 *
 * @internal
 */
export const isAhead = (
  { durable: { promised }, epoch: { number } }: Pick<State<unknown, unknown, unknown>, "durable" | "epoch">
): boolean => Ballots.configurationOf(promised) > number

/**
 * Handles a message of a later configuration, which shows that the current one has ended. The node asks one other node
 * at a time for the decided entries.
 *
 * @internal
 */
export const onLater = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  message: Balloted<C, R>,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { source } = state
  const isAnswer = source?.node === from && (message._tag === "Suffix" || message._tag === "Image")
  if (source !== undefined && !isAnswer) return state
  // the application is restoring the image that arrived
  if (state.arrived !== undefined && state.role._tag === "Follower") return state
  const draft = copy(state)
  if (draft.role._tag !== "Follower") {
    stepDown(draft, undefined, out)
    // if the sender crashes before any other node knows of its configuration, this one continues
    draft.election = Elections.yielding(draft.election)
  }
  draft.source = { node: from, since: draft.election.beat }
  if (isAnswer && message._tag === "Suffix") takeDecided(config, draft, message, out)
  else if (isAnswer && message._tag === "Image") receive(config, draft, from, message, out)
  const isNew = draft.decided !== state.decided || draft.incoming !== state.incoming || draft.arrived !== state.arrived
  if (isAnswer && !isNew) return state
  if (draft.arrived !== undefined) return draft // the application restores the image first
  if (draft.epoch.number < Ballots.configurationOf(ballotOf(message))) {
    draft.source = { node: from, since: draft.election.beat }
    const { decided: index, durable: { promised }, epoch: { number }, incoming } = draft
    // an admitted node has promised a later configuration than the one that it is in
    const ballot = isAhead(draft) ? Ballots.first(number) : promised
    out.now.send(from, { _tag: "Pull", ballot, index, offset: incoming?.received ?? 0 })
  }
  return draft
}

const takeDecided = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  { entries, prevIndex }: Msg<"Suffix", C>,
  out: Out<S, C, R>
): void => {
  if (prevIndex !== draft.decided) return // this answers an earlier question
  draft.match = prevIndex
  extend(config, draft, prevIndex, entries, out)
  const { log, promised } = draft.durable
  if (log.lastTerm > promised) promise(config, draft, log.lastTerm, out) // as if it had accepted them
  draft.match = prevIndex + entries.length
  decide(config, draft, draft.match, out)
}

/**
 * Handles a message of an earlier configuration. Its sender receives the entries that were decided there, or learns
 * that the configuration has ended.
 *
 * @internal
 */
export const onEarlier = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  from: NodeId,
  message: Balloted<C, R>,
  out: Out<S, C, R>
): State<S, C, R> => {
  const { durable: { log, promised } } = state
  if (message._tag === "Beat" || message._tag === "Prepare" || message._tag === "Accept") {
    out.now.send(from, { _tag: "Refused", promised })
  } else if (message._tag === "Pull") {
    const { index, offset } = message
    if (index < log.floor) sendImage(config, state, from, { ...silent, offset }, out)
    else {
      const entries = log.slice(index + 1, config.maxEntriesPerMessage, config.maxBytesPerMessage, sizeOf(config))
      // entries after the stop sign belong to another configuration, and may not be decided
      const end = entries.findIndex(({ _tag }) => _tag === "StopSign") + 1
      out.send(from, {
        _tag: "Suffix",
        ballot: promised,
        prevIndex: index,
        entries: end === 0 ? entries : entries.slice(0, end)
      })
    }
  }
  return state
}
