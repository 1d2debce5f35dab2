/** The names that one attempt has given as `once`. A loop that used one name for all its elements would skip all but the first. */
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import { isInLoop, type Round, type Rounds, roundsAround } from "./Rounds.js"

/** The latest call under a name. */
interface Use {
  readonly message: unknown
  readonly round: Round | undefined
}

/** True in a later round of an `Effect.retry` around the earlier one. */
const isRetryOf = (earlier: Round, present: Round): boolean =>
  roundsAround(present).some((one) =>
    one.follows === "failure" && isInLoop(earlier, one.loop) && !roundsAround(earlier).includes(one)
  )

export class Names {
  private readonly uses = new Map<string, Use>()

  constructor(private readonly rounds: Rounds | undefined) {}

  /** Begins a call, unless it is refused. Returns the function that ends it. A call without an effect gives its name back. */
  use(name: string, message: unknown, fiber: AnyFiber): "refused" | ((hasEffect: boolean) => void) {
    const { uses } = this
    const earlier = uses.get(name)
    const round = this.rounds?.of(fiber)
    const isRetry = earlier?.round !== undefined && isRetryOf(earlier.round, round!)
    if (earlier !== undefined && earlier.message !== message && !isRetry) return "refused"

    const use = { message, round }
    uses.set(name, use)
    return (hasEffect) => {
      if (hasEffect || uses.get(name) !== use) return
      if (earlier === undefined) uses.delete(name)
      else uses.set(name, earlier)
    }
  }
}
