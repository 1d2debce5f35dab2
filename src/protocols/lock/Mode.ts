/**
 * Lock modes as units of a limit. An exclusive lock takes all units, a reader takes one of all, and a semaphore takes n
 * of its permits.
 *
 * @since 0.1.0
 */
import * as Holds from "./Holds.js"
import type { Hold, Lock, Mode } from "./Types.js"

const all = 2 ** 31

/**
 * Excludes all other holders.
 *
 * @since 0.1.0
 * @category modes
 */
export const exclusive: Mode = { units: all, limit: all }

/**
 * Permits other shared holders.
 *
 * @since 0.1.0
 * @category modes
 */
export const shared: Mode = { units: 1, limit: all }

/**
 * Returns the mode of a request for `units` permits of a semaphore with `limit` permits. Throws a `RangeError` if
 * `units` is not a whole number from 1 to `limit`, or `limit` is 2^31 or more.
 *
 * @since 0.1.0
 * @category modes
 */
export const permits = (units: number, limit: number): Mode => {
  if (Number.isSafeInteger(units) && Number.isSafeInteger(limit) && units >= 1 && units <= limit && limit < all) {
    return { units, limit }
  }
  throw new RangeError(`a semaphore gives from 1 to ${limit} permits at once, not ${units}`)
}

/**
 * Whether a holder may enter again. For semaphores, permits are counted instead.
 *
 * @since 0.1.0
 * @category modes
 */
export const isReentrant = (mode: Mode): boolean => mode.limit === all

/**
 * Returns the units of a hold, which are those of its largest entry. If an owner leaves its exclusive entry and keeps a
 * shared one, other readers can enter.
 *
 * @since 0.1.0
 * @category modes
 */
export const unitsOf: (hold: Hold) => number = Holds.unitsOf

/**
 * Whether all present holds permit a request.
 *
 * @since 0.1.0
 * @category modes
 */
export const fits = (holds: Lock["holds"], mode: Mode): boolean => Holds.unitsIn(holds) + mode.units <= mode.limit

/**
 * Whether a request cannot be granted before this hold has ended, whatever the other owners do.
 *
 * @since 0.1.0
 * @category modes
 */
export const isBlockedBy = (hold: Hold, mode: Mode): boolean => unitsOf(hold) + mode.units > mode.limit
