import { dual } from "effect/Function"
import * as Result from "effect/Result"

export { getFailure as getLeft } from "effect/Result"
export * from "../../src/old/Either.js"

export const match = dual(
  2,
  (self, { onLeft, onRight }) => Result.match(self, { onFailure: onLeft, onSuccess: onRight })
)

export const mapBoth = (self, { onLeft, onRight }) => Result.mapBoth(self, { onFailure: onLeft, onSuccess: onRight })
