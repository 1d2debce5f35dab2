/** Loads the packages that have native code. Each finds that code from its own folder, so it must stay out of bundles. */
import Module from "node:module"

/** Turbopack and webpack follow a plain call of `createRequire`. Throws if the package is not installed. */
export const requireNative = (name: string): unknown =>
  Reflect.apply(Module.createRequire, undefined, [import.meta.url])(name)
