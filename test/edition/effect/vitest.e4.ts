/** Each test of Effect 4 has a Scope. */
import { it as plain } from "@effect/vitest"
// oxlint-disable-next-line import/no-unassigned-import
import "./members.js"

export * from "@effect/vitest"

export const it = new Proxy(plain, {
  get: (target, name) => Reflect.get(target, name === "scoped" ? "effect" : name === "scopedLive" ? "live" : name)
})
