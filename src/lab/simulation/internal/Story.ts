/**
 * The false version of a run that its liars agree on. It changes one field of the messages, and always replaces a value
 * by the same other one. So lies add up to a quorum, where unrelated lies would each be outvoted.
 *
 * @internal
 */
import type { Choice } from "../../../core/Choice.js"
import { chance } from "../../../core/Choice.js"
import type { NodeId } from "../../../core/NodeId.js"
import type { Field, Leaf } from "./leaves.js"
import { fieldsOf, mapLeaves, similar } from "./leaves.js"

/** The number of different values of a field that the liars remember. */
const memory = 8

/** The numbers of true messages after which a liar switches a receiver to the story. */
const switches = [Infinity, 0, 1, 1, 2, 4]

/** @internal */
export class Story {
  /** The names of the fields that are false. A message that has none of them adds one. */
  private readonly falsified = new Set<string>()
  private readonly heard = new Map<string, ReadonlyArray<Leaf>>()
  private readonly substitutes = new Map<string, Leaf>()

  constructor(private readonly choice: Choice) {}

  /** Notes the values of a message of any node. They make lies that pass for the truth. */
  overhear(message: unknown): void {
    for (const { leaf, name } of fieldsOf(message)) {
      const known = this.heard.get(name) ?? []
      if (!known.includes(leaf)) this.heard.set(name, [...known, leaf].slice(-memory))
    }
  }

  readonly alter = (message: unknown): unknown => {
    // a text is often the kind of the message, whose change only makes the receiver ignore it
    const names = fieldsOf(message).flatMap(({ leaf, name }) => typeof leaf === "string" ? [name] : [name, name, name])
    if (names.length > 0 && !names.some((name) => this.falsified.has(name))) {
      this.falsified.add(names[this.choice.below(names.length, "field")]!)
    }
    return mapLeaves(message, (field) => this.falsified.has(field.name) ? this.substitute(field) : field.leaf)
  }

  /**
   * Returns a function that tells whether a liar's next message to a receiver is false. Of each three receivers, one hears
   * the truth, one the story, and one is switched after a few messages. Independent draws would rarely split them so.
   */
  split(choice: Choice): (to: NodeId) => boolean {
    const truthsLeft = new Map<NodeId, number>()
    const roles: Array<number> = []
    return (to) => {
      if (roles.length === 0) roles.push(Infinity, 0, switches[choice.below(switches.length, "switch")]!)
      const left = truthsLeft.get(to) ?? roles.splice(choice.below(roles.length, "role"), 1)[0]!
      truthsLeft.set(to, left - 1)
      return left <= 0 && chance(choice.fork("collusion"), "collusion") // always true, until shrinking removes the lie
    }
  }

  /** Returns another value that the field has had, or else a similar one. */
  private substitute({ leaf, name }: Field): Leaf {
    const key = `${name} ${leaf}`
    const others = (this.heard.get(name) ?? []).filter((other) => other !== leaf)
    const substitute = this.substitutes.get(key) ??
      (others.length > 0
        ? others[this.choice.below(others.length, "value")]!
        : similar(leaf, (n, label) => this.choice.below(n, label)))
    this.substitutes.set(key, substitute)
    return substitute
  }
}
