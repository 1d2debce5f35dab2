/** An activity has a fiber and a Scope of its own. */
import { Activity } from "@effect/workflow"
import { Config, ConfigProvider, Effect, Schema } from "effect"
import { edition } from "synod/edition/Workflows"
import { expect } from "vitest"
import { body, finish, story } from "./office.js"

const endings = {
  Success: Effect.void,
  Failure: Effect.fail("no"),
  Timeout: Effect.never
}

for (const [name, ending] of Object.entries(endings)) {
  story(`its fibers and its Scope end before the next one begins: ${name}`, function*({ host, log, step }) {
    const execute = Effect.gen(function*() {
      yield* Effect.addFinalizer((exit) => Effect.delay(Effect.sync(() => log.push(exit._tag)), 10))
      yield* Effect.fork(Effect.onInterrupt(Effect.never, () => Effect.sync(() => log.push("child"))))
      yield* Effect.delay(ending, 10)
    })
    const a = yield* host(
      "a",
      body(function*() {
        yield* Effect.ignore(Effect.timeout(Activity.make({ name: "one", error: Schema.String, execute }), 1_000))
        return yield* step("two")
      })
    )
    yield* a.run(finish())
    expect(log).toEqual(["child", name === "Success" ? name : "Failure", "two"])
  })
}

// Effect 4 has no such function
if (edition === 3) {
  story("a setting for its Scope reaches neither the body nor the next one", function*({ host }) {
    const tenant = Effect.orDie(Config.withDefault(Config.string("TENANT_OF_A_TEST"), "none"))
    const setting = Effect.withConfigProviderScoped(ConfigProvider.fromJson({ TENANT_OF_A_TEST: "ann" }))
    const activity = (name, execute) => Activity.make({ name, success: Schema.String, execute })
    const a = yield* host(
      "a",
      body(function*() {
        return [yield* activity("one", Effect.zipRight(setting, tenant)), yield* tenant, yield* activity("two", tenant)]
          .join()
      })
    )
    expect(yield* a.run(finish())).toBe("ann,none,none")
  })
}
