/**
 * The Schemas of a machine, and the order in which its data have had these and others.
 *
 * @internal
 */
import { CodecError } from "../../../../../network/Codec.js"
import type { Machine } from "../../../ReplicatedStateMachine.js"
import { type Descriptions, isSameSchemas, parse, type Part, partOf, textOf } from "./descriptions.js"
import { assertFixedDefaults } from "./edits.js"
import { belowMinimum } from "./firstVersion.js"
import { describe, isSameDescription } from "./otherSchema.js"
import { merged } from "./schemaHistory.js"
import { machineAt, machinesOf, minVersionOf, stagesOf } from "./stages.js"

export class KnownSchemas<S, C, R> {
  readonly own: Descriptions
  readonly text: string
  /** The Schemas that these data have had, the oldest first. */
  history: ReadonlyArray<Descriptions> = []

  constructor(private readonly machine: Machine<S, C, R>) {
    const { state } = machineAt(machine, 1)
    this.own = {
      command: describe(machine.command),
      result: describe(machine.result),
      state: describe(state),
      migrations: stagesOf(machine).map(({ next, until }) => [until, describe(next.state)]),
      minVersion: minVersionOf(machine)
    }
    this.text = textOf(this.own)
    for (const stage of machinesOf(machine)) assertFixedDefaults(stage)
  }

  get texts(): ReadonlyArray<string> {
    const known = this.history.map(textOf)
    return known.includes(this.text) ? known : [...known, this.text]
  }

  /** Returns whether the history has changed. */
  learn(texts: ReadonlyArray<string>): boolean {
    const known = this.history.map(textOf)
    const all = merged(known, texts)
    if (all.length === known.length) return false
    this.history = all.map(parse)
    return true
  }

  get hasOthers(): boolean {
    return this.history.some((one) => !isSameSchemas(textOf(one), this.text))
  }

  /** Whether these data had a Schema before they had that of this node. */
  isOlder(part: Part, description: string): boolean {
    const [its, own] = [this.positionOf(part, description), this.positionOf(part, partOf(this.own, part))]
    return its >= 0 && (own < 0 || its < own)
  }

  isLater(part: Part, description: string): boolean {
    const own = this.positionOf(part, partOf(this.own, part))
    return own >= 0 && own < this.positionOf(part, description)
  }

  /** When these data first had the release of a text, with its declarations, or -1. */
  indexOf(text: string): number {
    return this.history.findIndex((one) => textOf(one) === text)
  }

  /** When these data first had a Schema, or -1. */
  positionOf(part: Part, description: string | null): number {
    return this.history.findIndex((one) => {
      const known = this.completed(textOf(one), part)
      return (known === null) === (description === null) && isSameDescription(known, description)
    })
  }

  /**
   * The description of a part in a text. Format 2 has no details, and no description of a combinator. The next
   * start of these data that had the same Schemas has described them.
   */
  completed(text: string, part: Part): string | null {
    let description = partOf(parse(text), part)
    const at = this.indexOf(text)
    for (const later of at < 0 ? [] : this.history.slice(at + 1)) {
      const next = partOf(later, part)
      if (!isSameDescription(description, next)) break
      if (next !== null && next.length > (description?.length ?? 0)) description = next
    }
    return description
  }

  /**
   * Throws if a state of this version needs code that this release lacks. `writers` are the releases that have had the
   * state.
   */
  assertMigrations(inForce: number, writers = this.history): void {
    const { version: highest = 1 } = this.machine
    const { minVersion } = this.own
    const refuse = (reason: string): never => {
      throw new CodecError({ reason, offset: -1 })
    }
    const versionsOf = ({ migrations }: Descriptions) => migrations.map(([version]) => version)
    const removed = writers.flatMap(versionsOf).filter((one) => one <= highest && !versionsOf(this.own).includes(one))
    const lacked = removed.find((version) => inForce < version)
    if (lacked !== undefined) {
      refuse(
        `the migration to version ${lacked} has not run on these data, and this release no longer has it; ` +
          "start this node with a release that has it"
      )
    }
    if (inForce < minVersion) refuse(belowMinimum(inForce, minVersion))
    const latest = Math.max(...removed)
    if (latest > minVersion) {
      refuse(
        `this release no longer has the migration to version ${latest}; give the machine \`minVersion: ${latest}\`, so ` +
          "that it refuses data which still need the migration"
      )
    }
  }
}
