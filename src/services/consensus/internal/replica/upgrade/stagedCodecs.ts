/**
 * The images and the commands of a machine with migrations. The version in a state says which stage they belong to.
 *
 * @internal
 */
import type { Codec } from "../../../../../network/Codec.js"
import { CodecError, Reader } from "../../../../../network/Codec.js"
import { pagedBy } from "../../../../../network/Paging.js"
import type { Image, StateMachine } from "../../../../../protocols/replication/Types.js"
import { Batch, commandsOf, type Decode, Results, Thrown, type Versioned, withoutEncoding } from "../batch.js"
import { caught } from "../caught.js"
import type { Machine } from "../machine.js"
import { describe, isSameMeaning, readerOf, unsafety } from "./otherSchema.js"
import type { Stage } from "./stages.js"
import { stageAt, stagesOf, stored } from "./stages.js"

type Head = Omit<Versioned<unknown>, "state">

type ImageOf<S, R> = Image<Versioned<S>, Results<R>>

type Whole<A> = Codec<A> & Required<Pick<Codec<A>, "condense" | "decodeSteps" | "digest" | "paged" | "steps">>

/** A codec that reads only the version from the head of an image, whole or in pages. */
export const versionCodec = (head: Codec<Head>): Whole<number> => {
  const peek = (reader: Reader, read: (copy: Reader) => { readonly version: number }): number =>
    read(new Reader(reader.raw(reader.remaining))).version
  return {
    decode: (reader) => peek(reader, head.decode),
    paged: { read: (reader, pages) => peek(reader, (copy) => pagedBy(head).read(copy, pages)) }
  } as Whole<number> // it is only read
}

/** The codec of the images of all stages. `of` returns that of one. */
export const imagesOfStages = <S, C, R>(
  latest: Machine<S, C, R>,
  head: Codec<Head>,
  of: (machine: Machine<S, C, R>) => Whole<ImageOf<S, R>>
): Whole<ImageOf<S, R>> => {
  const own = of(latest)
  const earlier = new Map(stagesOf(latest).map((stage) => [stage, of({ ...stage.machine, result: latest.result })]))
  const at = (version: number) => {
    const stage = stageAt(latest, version)
    return stage === undefined ? own : earlier.get(stage)!
  }
  const version = versionCodec(head)
  const rest = (reader: Reader) => new Reader(reader.bytes, reader.offset, reader.offset + reader.remaining)
  return {
    encode: (image, writer) => at(image.state.version).encode(image, writer),
    steps: (image, writer) => at(image.state.version).steps(image, writer),
    digest: (image, into) => at(image.state.version).digest(image, into),
    condense: (image, ...others) => at(image.state.version).condense(image, ...others),
    decode: (reader) => at(version.decode(rest(reader))).decode(reader),
    decodeSteps: (reader) => at(version.decode(rest(reader))).decodeSteps(reader),
    paged: {
      write: (image, writer, pages) => at(image.state.version).paged.write(image, writer, pages),
      read: (reader, pages) => at(version.paged.read(rest(reader), pages)).paged.read(reader, pages),
      ...[own, ...earlier.values()].some(({ paged }) => paged.unload !== undefined) && {
        *unload(image, pages, keep) {
          const { unload } = at(image.state.version).paged
          return unload === undefined ? 0 : yield* unload(image, pages, keep)
        }
      }
    }
  }
}

/**
 * Reads commands that were written under another Schema: by a migration if they belong to its earlier machine.
 * `precedes` says whether the data had this Schema before another one. It decides if both machines could read them.
 */
export const commandReaderOf = <S, C, R>(
  written: string,
  latest: Machine<S, C, R>,
  precedes: (description: string | null) => boolean
): Pick<Codec<C>, "decode"> => {
  const stages = stagesOf(latest).filter(({ command }) => command !== undefined)
  const fits = (codec: Codec<C>) => unsafety(written, codec) === undefined
  const stage = stages.findLast(({ machine }) => isSameMeaning(written, machine.command)) ??
    stages.find(({ machine: { command } }) => fits(command) && (precedes(describe(command)) || !fits(latest.command)))
  if (stage === undefined) return readerOf("command", written, latest.command, false)
  const { decode } = readerOf("command", written, stage.machine.command, false)
  return {
    decode: (reader) => {
      const earlier = decode(reader)
      try {
        return stored("command", latest.command, stage.command!(earlier)) // see the filter
      } catch (error) {
        caught.report(error, "a migration")
        throw new CodecError({ reason: `the migration cannot convert a command: ${String(error)}`, offset: -1 })
      }
    }
  }
}

type Executor<S, C, R> = StateMachine<Versioned<S>, Batch<C>, Results<R>>

/** The `apply` of all stages. `of` returns the executor of one. */
export const applyOfStages = <S, C, R>(
  latest: Machine<S, C, R>,
  own: Executor<S, C, R>,
  of: (machine: Machine<S, C, R>) => Executor<S, C, R>
): Executor<S, C, R>["apply"] => {
  const earlier = new Map(stagesOf(latest).map((stage) => [stage, applyOfStage(latest, stage, of(stage.machine))]))
  return (before, batch, ...others) => {
    const stage = batch.size === 0 ? undefined : stageAt(latest, before.version)
    return (stage === undefined ? own.apply : earlier.get(stage)!)(before, batch, ...others)
  }
}

/** A result that cannot be converted fails its call alone, because members of the earlier release have the command. */
const applyOfStage = <S, C, R>(
  latest: Machine<S, C, R>,
  stage: Stage<S, C, R>,
  { apply }: Executor<S, C, R>
): Executor<S, C, R>["apply"] => {
  const decoders = new Map<string | undefined, Decode<C>>()
  const resultOf = (one: R | Thrown): R | Thrown => {
    try {
      return one instanceof Thrown ? one : stored("result", latest.result, stage.result(one))
    } catch (error) {
      caught.report(error, "a migration")
      return withoutEncoding(String(error), one)
    }
  }
  return (before, { bytes, foreign, size }, index, _, sequence) => {
    const description = foreign?.description
    const decode = decoders.get(description) ??
      commandsOf(readerOf("command", description ?? describe(latest.command), stage.machine.command, false))
    decoders.set(description, decode)
    // each batch is a series of its own, because `keep` reaches only the executor of the latest machine
    const { result, state } = apply(before, new Batch(size, bytes, decode, foreign), index, {}, sequence)
    return { state, result: new Results(result.revision, result.executed, result.results.map(resultOf)) }
  }
}
