/** Generated commands for the machine of a cluster's messages. */
import * as Choice from "synod/core/Choice"
import type { Command, Content } from "synod/services/effect-cluster/internal/messages"

export const maxBytes = 12_000

const workflowOf = (number: number) => `Workflow/Job/${number}/run/`

/** Commands of release 0.2.0 about eight workflows, their children and signals, and plain entities. */
export const generate = (seed: number, length: number): ReadonlyArray<Command> => {
  const choice = Choice.random(seed)
  const below = (count: number) => choice.below(count, "command")
  const saved: Array<Content> = []
  const content = (id: string): Content => {
    const [number, kind] = [below(8), below(6)]
    const parent = { workflowName: "Job", executionId: String(below(8)) }
    const payload = { text: "x".repeat(below(900)), ...kind === 0 && { "~@effect/workflow/parent": parent } }
    const entityType = kind < 4 ? "Workflow/Job" : "Shop"
    const name = ["run/", "run/", `activity/${below(3)}`, `deferred/${below(3)}`, `Order/${id}`][kind]
    return {
      id,
      shard: `default:${number % 2}`,
      address: `${encodeURIComponent(entityType)}/${number}`,
      envelope: JSON.stringify({ address: { entityType, entityId: String(number) }, payload }),
      key: name && `${entityType}/${number}/${name}`,
      deliverAt: undefined,
      heldBy: kind < 4 ? workflowOf(number) : undefined,
      maxBytes
    }
  }
  return Array.from({ length }, (_, index): Command => {
    const [kind, reply] = [below(40), `reply ${index}`]
    if (kind < 12 || saved.length === 0) {
      saved.push(content(String(index)))
      return { _tag: "Save", ...saved.at(-1)! }
    }
    const { address, heldBy, id, key } = saved.at(-1 - below(Math.min(saved.length, below(4) === 0 ? 40 : 4)))!
    if (kind === 12) return { _tag: "Clear", address }
    if (kind === 13) return { _tag: "Reset", id }
    if (kind < 17) {
      const control = below(2) === 0 ? "AckChunk" : "Interrupt"
      return { _tag: "Control", id, kind: control, reply: `reply ${index - 1}`, envelope: "{}" }
    }
    const isSuspended = kind >= 20 && key !== undefined && key === heldBy && below(2) === 0
    const sequence = kind < 20 ? below(4) : undefined
    return { _tag: "Reply", id, reply, sequence, isSuspended, body: "y".repeat(below(500)), maxBytes }
  })
}
