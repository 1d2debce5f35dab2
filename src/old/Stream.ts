/** A Stream of Effect 4 passes arrays, which are never empty. The functions here take and return Chunks instead. */
import * as Cause from "effect/Cause"
import * as Chunk from "effect/Chunk"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import { dual } from "effect/Function"
import * as Option from "effect/Option"
import * as Queue from "effect/Queue"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import type { Stream as Plain, Success as PlainSuccess } from "effect/Stream"
import * as Base from "effect/Stream"
import { dispatcherOf } from "../fibers/resumption.js"
import { make as makeQueue } from "./Queue.js"

export * from "effect/Stream"
export {
  catch as catchAll,
  catchCause as catchAllCause,
  fromEffectDrain as execute,
  fromEffectRepeat as repeatEffect,
  TypeId as StreamTypeId,
  unwrap as unwrapScoped
} from "effect/Stream"

export type Stream<A, E = never, R = never> = Plain<A, E, R>

export declare namespace Stream {
  type Success<T extends Any> = PlainSuccess<T>
}

type Any = Plain<unknown, unknown, unknown>

// ---- sources

interface Emit<A, E> {
  readonly single: (value: A) => boolean
  readonly end: () => void
  readonly fail: (error: E) => void
}

/** `register` has ended before the first pull returns, whereas `Base.callback` runs it in a fiber of its own. */
export const asyncPush = <A, E = never, R = never>(
  register: (emit: Emit<A, E>) => Effect.Effect<unknown, E, R | Scope.Scope>,
  options?: { readonly bufferSize?: number | "unbounded"; readonly strategy?: "sliding" | "dropping" | undefined }
): Plain<A, E, Exclude<R, Scope.Scope>> =>
  Base.unwrap(Effect.gen(function*() {
    const { bufferSize = "unbounded", strategy = "dropping" } = options ?? {}
    const queue = yield* makeQueue<A, E | Cause.Done>(
      bufferSize === "unbounded" ? {} : { capacity: bufferSize, strategy }
    )
    const dispatcher = dispatcherOf(yield* Effect.fiber)
    let isOver = false
    // the end of a queue resumes its taker at once
    const close = (error: E | Cause.Done): void => {
      if (!isOver) dispatcher.scheduleTask(() => Queue.failCauseUnsafe(queue, Cause.fail(error)), 0)
      isOver = true
    }
    yield* register({
      single: (value) => !isOver && Queue.offerUnsafe(queue, value),
      end: () => close(Cause.Done()),
      fail: close
    })
    return Base.fromQueue(queue) as Plain<A, E> // `Done` is the end, and no error
  }))

export const async = <A, E = never>(
  register: (emit: Emit<A, E>) => Effect.Effect<void> | void,
  _bufferSize?: "unbounded"
): Plain<A, E> =>
  asyncPush<A, E>((emit) => Effect.acquireRelease(Effect.sync(() => register(emit)), (cancel) => cancel ?? Effect.void))

export const acquireRelease = <A, E, R>(
  acquire: Effect.Effect<A, E, R>,
  release: (resource: A, exit: Exit.Exit<unknown, unknown>) => Effect.Effect<unknown>
): Plain<A, E, R> => Base.unwrap(Effect.map(Effect.acquireRelease(acquire, release), Base.succeed))

export const paginateChunkEffect = <S, A, E, R>(
  first: S,
  page: (state: S) => Effect.Effect<readonly [Chunk.Chunk<A>, Option.Option<S>], E, R>
): Plain<A, E, R> =>
  Base.paginate(
    first,
    (state) => Effect.map(page(state), ([values, next]) => [Chunk.toReadonlyArray(values), next] as const)
  )

export const unfoldChunkEffect = <S, A, E, R>(
  first: S,
  page: (state: S) => Effect.Effect<Option.Option<readonly [Chunk.Chunk<A>, S]>, E, R>
): Plain<A, E, R> =>
  paginateChunkEffect(
    first,
    (state) =>
      Effect.map(
        page(state),
        (found) => Option.isSome(found) ? [found.value[0], Option.some(found.value[1])] : [Chunk.empty(), Option.none()]
      )
  )

/** `pull` fails with None at the end. */
export const repeatEffectChunkOption = <A, E, R>(
  pull: Effect.Effect<Chunk.Chunk<A>, Option.Option<E>, R>
): Plain<A, E, R> =>
  unfoldChunkEffect(undefined, () =>
    Effect.matchEffect(pull, {
      onSuccess: (values) => Effect.succeedSome([values, undefined] as const),
      onFailure: (end) => Option.isSome(end) ? Effect.fail(end.value) : Effect.succeedNone
    }))

export const repeatEffectOption = <A, E, R>(pull: Effect.Effect<A, Option.Option<E>, R>): Plain<A, E, R> =>
  repeatEffectChunkOption(Effect.map(pull, Chunk.of))

// ---- transformations

/** In Effect 3 each Effect is also a Stream of one value. */
type Source<A, E, R> = Plain<A, E, R> | Effect.Effect<A, E, R>

type FlatMapOptions = { readonly switch: true } | { readonly concurrency: number }

export const flatMap: {
  <A, B, E2, R2>(
    f: (value: A) => Plain<B, E2, R2>,
    options?: FlatMapOptions
  ): <E, R>(self: Source<A, E, R>) => Plain<B, E | E2, R | R2>
  <A, E, R, B, E2, R2>(
    self: Source<A, E, R>,
    f: (value: A) => Plain<B, E2, R2>,
    options?: FlatMapOptions
  ): Plain<B, E | E2, R | R2>
} = dual(
  (args) => Base.isStream(args[0]) || Effect.isEffect(args[0]),
  (self: Source<unknown, unknown, unknown>, f: (value: unknown) => Any, options?: FlatMapOptions) => {
    const stream = Base.isStream(self) ? self : Base.fromEffect(self)
    return options !== undefined && "switch" in options ? Base.switchMap(stream, f) : Base.flatMap(stream, f, options)
  }
)

export const mapConcat: {
  <A, B>(f: (value: A) => Iterable<B>): <E, R>(self: Plain<A, E, R>) => Plain<B, E, R>
  <A, E, R, B>(self: Plain<A, E, R>, f: (value: A) => Iterable<B>): Plain<B, E, R>
} = dual(
  2,
  (self: Any, f: (value: unknown) => Iterable<unknown>) =>
    Base.flattenIterable(Base.map(Base.chunks(self), (values) => values.flatMap((value) => [...f(value)])))
)

export { mapConcat as mapConcatChunk }

export const mapChunks = <A, E, R, B>(
  self: Plain<A, E, R>,
  f: (values: Chunk.Chunk<A>) => Chunk.Chunk<B>
): Plain<B, E, R> =>
  Base.flattenIterable(
    Base.map(Base.chunks(self), (values) => Chunk.toReadonlyArray(f(Chunk.fromArrayUnsafe(values))))
  )

export const mapAccum: {
  <S, A, B>(first: S, f: (state: S, value: A) => readonly [S, B]): <E, R>(self: Plain<A, E, R>) => Plain<B, E, R>
  <A, E, R, S, B>(self: Plain<A, E, R>, first: S, f: (state: S, value: A) => readonly [S, B]): Plain<B, E, R>
} = dual(
  3,
  (self: Any, first: unknown, f: (state: unknown, value: unknown) => readonly [unknown, unknown]) =>
    Base.mapAccum(self, () => first, (state, value) => {
      const [next, result] = f(state, value)
      return [next, [result]]
    })
)

export const filterMap: {
  <A, B>(f: (value: A) => Option.Option<B>): <E, R>(self: Plain<A, E, R>) => Plain<B, E, R>
  <A, E, R, B>(self: Plain<A, E, R>, f: (value: A) => Option.Option<B>): Plain<B, E, R>
} = dual(
  2,
  (self: Any, f: (value: unknown) => Option.Option<unknown>) =>
    Base.filterMap(self, (value) => Result.fromOption(f(value), () => value))
)

export const timeoutFail: {
  <E2>(error: () => E2, duration: Duration.Input): <A, E, R>(self: Plain<A, E, R>) => Plain<A, E | E2, R>
  <A, E, R, E2>(self: Plain<A, E, R>, error: () => E2, duration: Duration.Input): Plain<A, E | E2, R>
} = dual(
  3,
  (self: Any, error: () => unknown, duration: Duration.Input) =>
    Base.timeoutOrElse(self, { duration, orElse: () => Base.failSync(error) })
)

// ---- consumers

export const runFold = <A, E, R, S>(
  self: Plain<A, E, R>,
  first: S,
  f: (state: S, value: A) => S
): Effect.Effect<S, E, R> => Base.runFold(self, () => first, f)

export const runFoldEffect = <A, E, R, S, E2, R2>(
  self: Plain<A, E, R>,
  first: S,
  f: (state: S, value: A) => Effect.Effect<S, E2, R2>
): Effect.Effect<S, E | E2, R | R2> => Base.runFoldEffect(self, () => first, f)

export const runCollect = <A, E, R>(self: Plain<A, E, R>): Effect.Effect<Chunk.Chunk<A>, E, R> =>
  Effect.map(Base.runCollect(self), Chunk.fromArrayUnsafe)

export const runForEachChunk = <A, E, R, E2, R2>(
  self: Plain<A, E, R>,
  f: (values: Chunk.Chunk<A>) => Effect.Effect<unknown, E2, R2>
): Effect.Effect<void, E | E2, R | R2> => Base.runForEachArray(self, (values) => f(Chunk.fromArrayUnsafe(values)))
