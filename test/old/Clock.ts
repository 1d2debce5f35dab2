import * as Adapter from "../../src/old/Clock.js"
import * as Clocks from "../../src/time/Clocks.js"

export * from "../../src/old/Clock.js"

export const ClockTypeId = Symbol.for("effect/Clock")

const extended = new WeakSet()

/** The Clock also has the members of Effect 3. */
export const clockWith = (use) =>
  Adapter.clockWith((clock) => {
    extended.add(clock)
    return use(Object.assign(clock, {
      unsafeCurrentTimeMillis: () => clock.currentTimeMillisUnsafe(),
      unsafeCurrentTimeNanos: () => clock.monotonicTimeNanosUnsafe()
    }))
  })

/** Converts a Clock that a test has made with the members of Effect 3. */
export const adopt = (clock) =>
  "unsafeCurrentTimeNanos" in clock && !extended.has(clock)
    ? Clocks.make(
      () => clock.unsafeCurrentTimeMillis(),
      () => clock.unsafeCurrentTimeNanos(),
      (time) => clock.sleep(time)
    )
    : clock
