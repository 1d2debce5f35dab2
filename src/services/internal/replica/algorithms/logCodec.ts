/**
 * Logs and images in messages and on disk, for algorithms whose entries have a codec.
 *
 * @internal
 */
import { Log } from "../../../../core/Log.js"
import type { Codec, Reader, Writer } from "../../../../network/Codec.js"

/** The state machine after the entry (index, term). */
interface Image {
  readonly index: number
  readonly term: number
  readonly data: Uint8Array
}

/** The number of image bytes that are written in one step. */
const stepBytes = 65_536

export const writeEntries = <E>(entry: Codec<E>, entries: ReadonlyArray<E>, writer: Writer): void => {
  writer.varint(entries.length)
  for (const one of entries) entry.encode(one, writer)
}

export const readEntries = <E>(entry: Codec<E>, reader: Reader): ReadonlyArray<E> => {
  const entries: Array<E> = []
  for (let count = reader.count(); count > 0; count--) entries.push(entry.decode(reader))
  return entries
}

/** Writes in steps, because an image may be large and other tasks wait for the processor. */
export function* imageSteps({ data, index, term }: Image, writer: Writer): Iterable<void> {
  writer.varint(index)
  writer.varint(term)
  writer.varint(data.length)
  for (let at = 0; at < data.length; at += stepBytes) {
    writer.raw(data.subarray(at, at + stepBytes))
    yield
  }
}

export const readImage = (reader: Reader): Image => ({
  index: reader.varint(),
  term: reader.varint(),
  data: reader.blob()
})

/** Writes the whole log, one entry per step. */
export function* logSteps<E extends { readonly term: number }>(
  entry: Codec<E>,
  log: Log<E>,
  writer: Writer
): Iterable<void> {
  writer.varint(log.floor)
  writer.varint(log.floorTerm)
  writer.varint(log.length)
  for (const one of log.entries()) {
    entry.encode(one, writer)
    yield
  }
}

/** Reads the whole log, one entry per step. */
export function* readLog<E extends { readonly term: number }>(
  entry: Codec<E>,
  reader: Reader
): Generator<void, Log<E>> {
  const floor = reader.varint()
  let log = Log.fromSnapshot<E>(floor, reader.varint())
  for (let count = reader.count(); count > 0; count--) {
    log = log.append(entry.decode(reader))
    yield
  }
  return log
}
