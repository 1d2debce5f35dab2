/** The names that one attempt has given as `once`. A loop that used one name for all its elements would skip all but the first. */
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import { isRetryOf, type Round, type Rounds } from "./Rounds.js"

/** The latest call under a name. */
interface Use {
  readonly round: Round | undefined
  /** `Rounds.failures` at its end. */
  failures: number
}

/** A second use is refused. If it follows a failure, as in a retry that is written by hand, another attempt may not get to it. */
type Refusal = "used" | "used before a failure"

export class Names {
  private readonly uses = new Map<string, Use>()

  constructor(private readonly rounds: Rounds | undefined) {}

  /** Begins a call, unless it is refused. Returns the function that ends it. A call without an effect gives its name back. */
  use(name: string, fiber: AnyFiber): Refusal | ((hasEffect: boolean) => void) {
    const { rounds, uses } = this
    const earlier = uses.get(name)
    const use: Use = { round: rounds?.of(fiber), failures: Infinity }
    if (earlier !== undefined && !(earlier.round && use.round && isRetryOf(earlier.round, use.round))) {
      return rounds !== undefined && rounds.failures > earlier.failures ? "used before a failure" : "used"
    }

    uses.set(name, use)
    return (hasEffect) => {
      use.failures = rounds?.failures ?? Infinity
      if (hasEffect || uses.get(name) !== use) return
      if (earlier === undefined) uses.delete(name)
      else uses.set(name, earlier)
    }
  }
}
