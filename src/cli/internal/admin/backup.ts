/** `synod admin backup FILE` copies the whole store into a file. */
import * as Effect from "effect/Effect"
import * as HttpClientRequest from "effect/http/HttpClientRequest"
import * as Stream from "effect/Stream"
import { createHash } from "node:crypto"
import { existsSync } from "node:fs"
import { BadInput, CheckFailed } from "../../Errors.js"
import { printJson, printLine, status } from "../../Output.js"
import type { Output } from "../output/outputs.js"
import { checkOutput, isStandardOutput, writeFile } from "../output/outputs.js"
import { withFile } from "../output/withFile.js"
import { ignored, Reader, unconfirmedNote } from "./backupReader.js"
import type { Endpoint, Failure } from "./connection.js"
import { askAny, reasonOf } from "./connection.js"

/** The mode of the file, because it holds all data. */
const ownerOnly = 0o600

interface Options {
  readonly json: boolean
  readonly overwrite: boolean
  /** Whether the local state of the member suffices. It needs no majority. */
  readonly stale: boolean
}

/** Writes the backup of the first member that can give one. */
export const backup = (
  endpoints: ReadonlyArray<Endpoint>,
  file: string,
  { json, overwrite, stale }: Options
): Effect.Effect<void, BadInput | CheckFailed> =>
  Effect.gen(function*() {
    const output: Output = { option: "backup", file, isPrivate: true }
    yield* checkOutput(output)
    const isTaken = Effect.suspend(() =>
      overwrite || isStandardOutput(file) || !existsSync(file)
        ? Effect.void
        : new BadInput({ message: `${file} exists; --overwrite replaces it` })
    )
    yield* isTaken
    const { endpoint, response } = yield* askAny(endpoints, (endpoint) => ask(endpoint, stale))
    const lost = (reason: string) =>
      new CheckFailed({ message: `${endpoint.url}: ${reason}; the backup was not written` })
    const progress = status()
    const reader = new Reader(ignored)
    const hash = createHash("sha256")
    let bytes = 0
    const received = response.stream.pipe(
      Stream.mapError((error) => lost(reasonOf(error))),
      Stream.tap((piece) => {
        bytes += piece.length
        hash.update(piece)
        progress.show(`${bytes} bytes`)
        const problem = reader.push(piece)
        return problem === undefined ? Effect.void : lost(problem)
      })
    )
    const write = (temporary: string) =>
      withFile(
        temporary,
        "w",
        (step) =>
          Effect.gen(function*() {
            yield* Stream.runForEach(received, (piece) => step((handle) => handle.writeFile(piece)))
            if (reader.finish() !== undefined) yield* lost("the answer ended too soon")
            yield* step((handle) => handle.sync())
            yield* isTaken
          }),
        file,
        ownerOnly
      )
    yield* writeFile(output, write).pipe(Effect.ensuring(Effect.sync(progress.done)))
    const { cluster, keys, log, node, revision } = reader.head! // a whole backup has a head
    const line = `${file}: ${keys} keys of cluster ${cluster} at revision ${revision}, from ${node}, ${bytes} bytes`
    if (json) return printJson({ file, cluster, node, revision, keys, bytes, sha256: hash.digest("hex"), log })
    printLine(line)
    if (log === undefined) return
    printLine(`It has the whole log of ${node}, up to term ${log.term}, index ${log.index}.`)
    if (log.unconfirmed > 0) printLine(unconfirmedNote(log.unconfirmed))
  })

const ask = (endpoint: Endpoint, stale: boolean) =>
  Effect.gen(function*() {
    const request = HttpClientRequest.get(`${endpoint.url}/backup${stale ? "?level=stale" : ""}`)
    const response = yield* endpoint.http.execute(request)
    if (response.status === 200) return { endpoint, response }
    const refusal = yield* Effect.orElseSucceed(response.json, () => undefined)
    return yield* Effect.fail(
      isRefusal(refusal)
        ? refusal
        : { _tag: "Unexpected", message: `unexpected answer: status ${response.status}` } satisfies Failure
    )
  })

const isRefusal = (json: unknown): json is { readonly _tag: string; readonly message: string } =>
  typeof json === "object" && json !== null && "_tag" in json && typeof json._tag === "string" && "message" in json &&
  typeof json.message === "string"
