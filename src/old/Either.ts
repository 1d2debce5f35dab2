export * from "effect/Result"
export {
  fail as left,
  type Failure as Left,
  filterOrFail as filterOrLeft,
  isFailure as isLeft,
  isResult as isEither,
  isSuccess as isRight,
  mapError as mapLeft,
  type Result as Either,
  succeed as right,
  type Success as Right
} from "effect/Result"
