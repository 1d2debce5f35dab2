/** Evaluates the claims of a model along one run. */
import { encode } from "../../../../core/Canonical.js"
import type { Property } from "../../../model/Property.js"

/** Ends a run in which a claim is false, or has thrown. */
export class Broken extends Error {
  constructor(readonly property: string, readonly reason?: string | undefined) {
    super(property)
  }
}

export class Judge<S> {
  /**
   * If `isThorough` is false, a claim that stays false once it is false is left to `finish`. `isOwed` tells for each claim about
   * whole runs whether the run so far leaves it unmet.
   */
  constructor(
    private readonly properties: ReadonlyArray<Property<S, unknown>>,
    private readonly isThorough: boolean,
    private readonly isOwed = properties.map(({ kind }) => kind === "eventually")
  ) {}

  /** Returns a judge for another continuation of the run so far. */
  copy(): Judge<S> {
    return new Judge(this.properties, this.isThorough, [...this.isOwed])
  }

  readonly owes = (): boolean => this.isOwed.includes(true)

  /** Judges a step, or the initial state. Throws `Broken`. */
  step(before: S | undefined, event: () => string, after: S): void {
    for (const [at, property] of this.properties.entries()) {
      const { kind, reads } = property
      const part = typeof reads === "string" ? reads as keyof S : undefined // of a system
      const isSame = before !== undefined && part !== undefined && reads !== "system" && before?.[part] === after[part]
      if (kind !== "alwaysStep" && (isSame || (kind === "always" && property.isLasting === true && !this.isThorough))) {
        continue
      }
      this.require(property, () => this.holds(at, before, event, after))
    }
  }

  /** Judges the last state of a run. Throws `Broken`. */
  finish(state: S): void {
    for (const property of this.properties) {
      if (property.kind === "always" && property.isLasting === true) this.require(property, () => property.holds(state))
    }
  }

  private require({ name }: Property<S, unknown>, holds: () => boolean): void {
    let isTrue: boolean
    try {
      isTrue = holds()
    } catch (error) {
      throw new Broken(name, `threw ${String(error)}`)
    }
    if (!isTrue) throw new Broken(name)
  }

  private holds(at: number, before: S | undefined, event: () => string, after: S): boolean {
    const property = this.properties[at]!
    const { isOwed } = this
    switch (property.kind) {
      case "always":
        return property.holds(after)
      case "alwaysStep":
        return before === undefined || property.holds({ before, event: event(), after })
          || encode(before) === encode(after)
      case "eventually":
        isOwed[at] &&= !property.holds(after)
        return true
      case "eventuallyAlways":
      case "infinitelyOften":
        isOwed[at] = !property.holds(after)
        return true
      case "leadsTo":
        isOwed[at] = (isOwed[at]! || property.from(after)) && !property.to(after)
        return true
      case "noDeadlock":
        isOwed[at] = !property.done(after)
        return true
      default:
        return true
    }
  }
}
