/**
 * The strategy `mixed`: a portfolio of strategies, from which each seed picks one, as in Coyote and TigerBeetle. No single
 * strategy finds all kinds of bugs. `random` draws anew at each turn, so a task waits for k others with a probability of
 * only 2^-k. The other members rank the tasks, and so make long waits common.
 */
import type { Choice } from "../../../../core/Choice.js"
import { type Order, random } from "../Order.js"
import { RankedOrder, type Ranking } from "./RankedOrder.js"
import { byOwner, byRequest, byTask, inLockstep, withSlowOwners } from "./rankings.js"

interface Member {
  readonly ranking: (choice: Choice) => Ranking
  /** Replaces `ranking` from the first actor system on. Without actors there are no requests to rank. */
  readonly withActors?: (choice: Choice) => Ranking
}

/** Each entry gets a tenth of the seeds. Undefined is `random`, which comes first so that a reduction can return to it. */
const portfolio: ReadonlyArray<Member | undefined> = [
  undefined,
  undefined,
  { ranking: byTask },
  { ranking: inLockstep },
  { ranking: byOwner },
  { ranking: byTask, withActors: byRequest },
  { ranking: byTask, withActors: byRequest },
  { ranking: inLockstep, withActors: byRequest },
  { ranking: withSlowOwners },
  { ranking: withSlowOwners }
]

/** A seed that picks `random` has the same run as under that strategy. */
export const mixed = (choice: Choice): Order => {
  const own = choice.fork("mixed")
  const member = portfolio[own.below(portfolio.length, "member")]
  if (member === undefined) return random(choice)
  return new RankedOrder(random(choice), member.ranking(own), member.withActors?.(own.fork("actors")))
}
