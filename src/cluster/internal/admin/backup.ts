/** The route that backs up a whole node. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import type { BackupFailed } from "../../../services/internal/backup.js"
import { type Failure, routes } from "../../contract/actors/api.js"
import type { Client } from "./app.js"
import { download } from "./download.js"

const unavailable = (message: string): Failure => ({ _tag: "Unavailable", message })

/** A backup keeps old states, so it ends when its client stops reading. It also ends when its token is revoked. */
export const downloadBackup = (bytes: Stream.Stream<Uint8Array, BackupFailed>, { check, token }: Client) =>
  download(routes.backup.success, (emit) => {
    const onTimeout = () => unavailable("nobody has read the backup for two minutes")
    const what = `synod: back up the node, by ${token.name}`
    return Stream.runForEach(
      Stream.mapError(bytes, ({ message }) => unavailable(message)),
      (piece) =>
        Effect.andThen(
          check,
          Effect.timeoutOrElse(emit(piece), { duration: "2 minutes", orElse: () => Effect.failSync(onTimeout) })
        )
    ).pipe(
      Effect.tapError(({ message }) => ObservedLog.warning(`${what}: ${message}`)),
      Effect.andThen(Effect.logInfo(`${what}: done`))
    )
  })
