import * as Effect from "effect/Effect"
import type { Socket } from "effect/socket/Socket"

/** Passes each frame to a function, and ends when the socket closes. */
export const readFrames = (
  socket: Socket,
  onOpen: () => void,
  onFrame: (frame: string | Uint8Array) => void
): Effect.Effect<void, unknown> =>
  Effect.scoped(Effect.flatMap(socket.reader, ({ pull }) => {
    onOpen()
    const next = Effect.map(pull, (frames) => frames.forEach(onFrame))
    // oxlint-disable-next-line house/use-fibers -- each round waits for frames, so it needs no yield
    return Effect.forever(next, { disableYield: true })
  }))
