import type { Config as Plain, Wrap as PlainWrap } from "effect/Config"

export * from "effect/Config"
export { String as string } from "effect/Config"

export type Config<A> = Plain<A>

export declare namespace Config {
  type Wrap<A> = PlainWrap<A>
}
