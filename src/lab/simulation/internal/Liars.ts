/**
 * The Byzantine nodes of a run, and what they have told.
 *
 * @internal
 */
import type { Choice } from "../../../core/Choice.js"
import { chance } from "../../../core/Choice.js"
import type { NodeId } from "../../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../../core/Protocol.js"
import type { Behaviour, Lie } from "../Byzantine.js"
import { altered, behaviours, lying } from "../Byzantine.js"
import type { FaultPlan } from "../Faults.js"
import type { Scenario } from "../Scenario.js"
import { Story } from "./Story.js"

/** A Byzantine node: the code that it runs, and its first lies. */
export interface Liar<P extends Vocabulary> {
  readonly protocol: Protocol<P>
  readonly lies: ReadonlyArray<Lie>
  /** Present if the liars collude. */
  readonly story: Story | undefined
  /** Returns what leaves the node for a message of its code. */
  readonly tell: (to: NodeId, message: P["message"]) => ReadonlyArray<P["message"]>
}

/** The number of lies of one node that a report has. */
const maxReported = 20

/** The number of messages that one node repeats. Each copy may be answered, so without a limit a run might never rest. */
const maxRepeated = 24

/**
 * The behaviours of a colluding liar, of which it draws one row. Most rows are empty, because one lie masks another: such a
 * liar only splits its receivers between the truth and the story.
 */
const tactics: ReadonlyArray<ReadonlyArray<Behaviour>> = [
  [],
  [],
  [],
  [],
  ["equivocating", "forging"],
  ["silent", "replaying"]
]

/**
 * Draws at most `requested` Byzantine nodes. The simplest choice draws none. Throws a `RangeError` if the scenario does
 * not support them.
 *
 * @internal
 */
export const drawLiars = <P extends Vocabulary>(
  scenario: Scenario<P>,
  plan: FaultPlan,
  requested: number | undefined,
  choice: Choice
): ReadonlyMap<NodeId, Liar<P>> => {
  const { declared, liars, name, nodes } = scenario
  if (liars === undefined && declared === undefined) {
    throw new RangeError(`${name} does not tolerate Byzantine faults, because its scenario has no \`liars\``)
  }
  const adversaries = declared?.adversaries ?? []
  const most = requested ?? liars?.most ?? (adversaries.length > 0 ? 0 : 1)
  const story = plan.collusion > 0 ? new Story(choice.fork("story")) : undefined
  const found = new Map<NodeId, Liar<P>>()
  while (found.size < most) {
    const honest = nodes.filter((id) => !adversaries.includes(id) && !found.has(id))
    if (honest.length === 0 || choice.below(story === undefined ? 4 : 16, "liar") === 0) break
    const initiators = honest.filter((id) => declared?.initiators.includes(id))
    const candidates = story !== undefined && initiators.length > 0 && choice.below(3, "initiator") > 0
      ? initiators
      : honest
    const id = candidates[choice.below(candidates.length, "who")]!
    const habits = story === undefined
      ? behaviours.filter((behaviour) => choice.below(2, behaviour) === 1)
      : tactics[choice.below(tactics.length, "tactic")]!
    found.set(id, liarOf(scenario, plan, id, new Set(habits), story, choice.fork(id)))
  }
  return found
}

const liarOf = <P extends Vocabulary>(
  { liars, nodes, protocol }: Scenario<P>,
  plan: FaultPlan,
  id: NodeId,
  habits: ReadonlySet<Behaviour>,
  story: Story | undefined,
  choice: Choice
): Liar<P> => {
  const choose = (n: number, label: string): number => n <= 1 ? 0 : choice.below(n, label)
  const lies: Array<Lie> = []
  const onLie = (lie: Lie): void => {
    if (lies.length < maxReported) lies.push(lie)
  }
  const alter = liars?.alter ?? story?.alter ?? altered
  const hearsStory = habits.size === 0 ? story?.split(choice.fork("split")) : undefined
  let repeated = 0

  const tell = (to: NodeId, truth: P["message"]): ReadonlyArray<P["message"]> => {
    const message = hearsStory?.(to) === true ? alter(truth, choose, id) : truth
    if (message !== truth) onLie({ behaviour: "equivocating", to, message, truth })
    if (plan.repetition === 0 || repeated >= maxRepeated || !chance(choice.fork("repetition"), "repetition")) {
      return [message]
    }
    repeated++
    onLie({ behaviour: "replaying", to, message })
    return nodes.map(() => message)
  }
  return { protocol: lying(protocol(id), habits, alter, choose, onLie), lies, story, tell }
}
