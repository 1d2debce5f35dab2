/** Gives the values of Effect 4 the members that tests read. The compiler keeps the source from using them. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Fibers from "../../../src/edition/Fibers.js"

const add = (sample: object, members: object) => {
  const prototype = Object.getPrototypeOf(sample)
  for (const [name, member] of Object.entries(Object.getOwnPropertyDescriptors(members))) {
    Object.defineProperty(prototype, name, { ...member, enumerable: false })
  }
}

add(Effect.runFork(Effect.void), {
  unsafePoll() {
    return Fibers.poll(this)
  },
  unsafeInterruptAsFork() {
    Fibers.interrupt(this)
  },
  get poll() {
    return Effect.sync(() => Option.fromNullishOr(Fibers.poll(this)))
  },
  get await() {
    return Fibers.exitOf(this)
  }
})

add(Result.succeed(0), {
  get right() {
    return this.success
  }
})

add(Result.fail(0), {
  get left() {
    return this.failure
  }
})

add(Cause.empty, {
  get _tag() {
    return this.reasons.length === 1 ? this.reasons[0]._tag : this.reasons.length === 0 ? "Empty" : "Sequential"
  },
  get error() {
    return this.reasons[0]?.error
  },
  get defect() {
    return this.reasons[0]?.defect
  }
})
