/** Reads and writes the frames of a Socket. Effect 3 pushes them to a function, and Effect 4 lets a fiber pull them. */
import * as Effect from "effect/Effect"
import type { Socket } from "effect/socket/Socket"

export const writerOf = (socket: Socket) => Effect.map(socket.writer, ({ write }) => write)

/** Ends when the socket closes. */
export const read = (
  socket: Socket,
  onOpen: () => void,
  onFrame: (frame: string | Uint8Array) => void
): Effect.Effect<void, unknown> =>
  Effect.scoped(Effect.flatMap(socket.reader, ({ pull }) => {
    onOpen()
    const next = Effect.map(pull, (frames) => frames.forEach(onFrame))
    return Effect.forever(next, { disableYield: true })
  }))
