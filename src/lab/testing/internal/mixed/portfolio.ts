/**
 * The strategy `mixed`: a portfolio of strategies, from which each seed picks one, as in Coyote and TigerBeetle. No single
 * strategy finds all kinds of bugs. `random` draws anew at each turn, so a task waits for k others with a probability of
 * only 2^-k. The other members rank the tasks, and so make long waits common.
 */
import type { Choice } from "../../../../core/Choice.js"
import { type Order, random } from "../Order.js"
import { RankedOrder } from "./RankedOrder.js"
import { byOwner, byRequest, byTask, withSlowOwners } from "./rankings.js"

/** Each entry gets a tenth of the seeds. Undefined is `random`, which comes first so that a reduction can return to it. */
const portfolio = [
  undefined,
  undefined,
  byTask,
  byOwner,
  byOwner,
  byRequest,
  byRequest,
  byRequest,
  withSlowOwners,
  withSlowOwners
]

/** A seed that picks `random` has the same run as under that strategy. */
export const mixed = (choice: Choice): Order => {
  const own = choice.fork("mixed")
  const makeRanking = portfolio[own.below(portfolio.length, "member")]
  return makeRanking === undefined ? random(choice) : new RankedOrder(makeRanking(own), random(choice))
}
