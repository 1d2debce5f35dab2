/**
 * The Byzantine nodes of a run, and what they have told.
 *
 * @internal
 */
import type { Choice } from "../../../core/Choice.js"
import type { NodeId } from "../../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../../core/Protocol.js"
import type { Lie } from "../Byzantine.js"
import { behaviours, lying } from "../Byzantine.js"
import type { Scenario } from "../Scenario.js"

/** A Byzantine node: the code that it runs, and its first lies. */
export interface Liar<P extends Vocabulary> {
  readonly protocol: Protocol<P>
  readonly lies: ReadonlyArray<Lie>
}

/** The number of lies of one node that a report has. */
const maxReported = 20

/**
 * Draws at most `requested` Byzantine nodes. The simplest choice draws none. Throws a `RangeError` if the scenario does
 * not support them.
 *
 * @internal
 */
export const drawLiars = <P extends Vocabulary>(
  { declared, liars, name, nodes, protocol }: Scenario<P>,
  requested: number | undefined,
  choice: Choice
): ReadonlyMap<NodeId, Liar<P>> => {
  if (liars === undefined && declared === undefined) {
    throw new RangeError(`${name} does not tolerate Byzantine faults, because its scenario has no \`liars\``)
  }
  const adversaries = declared?.adversaries ?? []
  const most = requested ?? liars?.most ?? (adversaries.length > 0 ? 0 : 1)
  const honest = nodes.filter((id) => !adversaries.includes(id))
  const found = new Map<NodeId, Liar<P>>()
  for (let left = Math.min(most, honest.length); left > 0 && choice.below(4, "liar") > 0; left--) {
    const id = honest.splice(choice.below(honest.length, "who"), 1)[0]!
    const habits = new Set(behaviours.filter((behaviour) => choice.below(2, behaviour) === 1))
    const own = choice.fork(id)
    const choose = (n: number, label: string): number => n <= 1 ? 0 : own.below(n, label)
    const lies: Array<Lie> = []
    const onLie = (lie: Lie): void => {
      if (lies.length < maxReported) lies.push(lie)
    }
    found.set(id, { protocol: lying(protocol(id), habits, liars?.alter, choose, onLie), lies })
  }
  return found
}
