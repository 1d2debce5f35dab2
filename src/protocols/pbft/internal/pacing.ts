/**
 * Keeps repeated messages from filling a slow link. A replica that waits cannot tell a lost message from one in a queue. If it got
 * everything again at each status timer, the copies would lengthen that queue until no new message came through.
 *
 * So replicas measure the round trip of each link with probes, which wait in the same queues as other messages:
 *
 * - A replica sends its status about once in two round trips.
 * - It sends a probe behind each repetition, and the next one of that kind only when the probe has returned.
 * - On a slow link it repeats only what has been missing for several round trips. Large commands wait on any link.
 *
 * A probe is a request for the null batch, which all versions of Synod answer. Its sequence is the time at which it was sent, in
 * status timers. Pacing only withholds messages, as the network may, so it has no part in safety.
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { Config } from "../Config.js"
import { copy, type Draft, type Out } from "../Node.js"
import type { Link, Pacing, Repeated, State } from "../Types.js"

export const noPacing: Pacing = { clock: 0, roundAt: 0, links: [] }

/** The status timers between two probes of a fast link. */
const probeEvery = 8

/** A large message is not repeated before a link of this speed could have carried it. That wait doubles with each repetition. */
const [bytesPerMilli, mostDoublings] = [300, 3]

const linkTo = ({ links }: Pacing, node: NodeId): Link =>
  links.find((link) => link.node === node) ??
    { node, probedAt: 0, echoed: 0, roundTrip: 0, shortest: Infinity, repeated: {} }

const update = <S, C, R>(draft: Draft<S, C, R>, link: Link): void => {
  const { pacing } = draft
  draft.pacing = { ...pacing, links: [...pacing.links.filter(({ node }) => node !== link.node), link] }
}

/** The status timers between two rounds. A round trip is counted in whole timers, so two may be little more than one. */
const gapFor = (roundTrip: number): number => Math.max(1, 2 * roundTrip - 3)

/** True if messages wait in a queue. A link that is merely long has room for repetitions. */
const isSlow = ({ roundTrip, shortest }: Link): boolean => roundTrip - shortest >= 2

const gapOn = (link: Link): number => isSlow(link) ? gapFor(link.roundTrip) : 1

/** The probe follows the messages that wait for the disk. */
const probe = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, link: Link, out: Out<S, C, R>): void => {
  const { clock } = draft.pacing
  out.send(link.node, { _tag: "FetchBatch", sequence: clock, digest: config.nullDigest })
  update(draft, { ...link, probedAt: clock })
}

/** Counts a status timer. Returns true if a round is due. The f slowest links do not count, because a liar can seem slow. */
export const isRoundDue = <S, C, R>({ faults, maxStatusGap }: Config<S, C, R>, draft: Draft<S, C, R>): boolean => {
  if (maxStatusGap === 1) return true
  const { clock, links, roundAt } = draft.pacing = { ...draft.pacing, clock: draft.pacing.clock + 1 }
  return clock - roundAt >= Math.min(maxStatusGap, links.map(gapOn).sort((a, b) => b - a)[faults] ?? 1)
}

/** Call it when the replica sends its status. */
export const noteRound = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  if (config.maxStatusGap === 1) return
  const { clock } = draft.pacing = { ...draft.pacing, roundAt: draft.pacing.clock }
  for (const node of config.voters) {
    const link = linkTo(draft.pacing, node)
    if (node !== draft.self && clock - link.probedAt >= probeEvery) probe(config, draft, link, out)
  }
}

/** Takes a probe that has returned. */
export const onEcho = <S, C, R>(state: State<S, C, R>, from: NodeId, sentAt: number): State<S, C, R> => {
  const link = linkTo(state.pacing, from)
  if (sentAt <= link.echoed || sentAt > link.probedAt) return state
  const draft = copy(state)
  const roundTrip = state.pacing.clock - sentAt
  update(draft, { ...link, echoed: sentAt, roundTrip, shortest: Math.min(link.shortest, roundTrip) })
  return draft
}

/** True if a probe to this replica is under way. */
export const isBusy = <S, C, R>({ pacing }: State<S, C, R>, node: NodeId): boolean => {
  const { echoed, probedAt } = linkTo(pacing, node)
  return echoed < probedAt
}

/** A repetition to one replica. */
export interface Repetition {
  readonly to: NodeId
  readonly send: () => void
  /** The size of its commands. */
  readonly bytes?: number
}

/**
 * Sends the repetitions of one kind over the links on which no earlier one may still be under way. Give it a `subject` if the
 * original messages may be under way too. It must stay the same for as long as the same thing is missing.
 */
export const repeat = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  [kind, subject]: readonly [kind: Repeated, subject?: number | undefined],
  repetitions: ReadonlyArray<Repetition>,
  out: Out<S, C, R>
): void => {
  const { clock } = draft.pacing
  if (clock === 0) return repetitions.forEach(({ send }) => send())
  for (const node of new Set(repetitions.map(({ to }) => to))) {
    const link = linkTo(draft.pacing, node)
    const last = link.repeated[kind] ?? { at: 0, subject: undefined, count: 0 }
    // a replica asks for several batches at once
    if (link.echoed < last.at && (kind !== "batch" || last.at < clock)) {
      // the probe may have been lost
      if (clock - link.probedAt >= Math.min(probeEvery, gapOn(link))) probe(config, draft, link, out)
      continue
    }
    const own = repetitions.filter(({ to }) => to === node)
    const bytes = own.reduce((most, one) => Math.max(most, one.bytes ?? 0), 0)
    const transfer = Math.floor(bytes / bytesPerMilli / config.statusInterval)
    const count = subject === last.subject ? last.count : -1
    const wait = subject === undefined
      ? 0
      : Math.max(isSlow(link) ? 2 * gapOn(link) : 0, transfer << Math.max(0, count))
    if (count >= 0 && clock - last.at < wait) continue
    if (count >= 0 || wait === 0) own.forEach(({ send }) => send())
    const repeated = { ...link.repeated, [kind]: { at: clock, subject, count: Math.min(mostDoublings, count + 1) } }
    probe(config, draft, { ...link, repeated }, out)
  }
}
