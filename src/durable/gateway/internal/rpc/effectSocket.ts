/** A WebSocket as Effect's `Socket`, for servers other than that of Node.js. The limits of that server bound its buffers. */
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import { CloseEvent, type Socket } from "effect/socket/Socket"
import * as Microtask from "../../../../fibers/Microtask.js"
import { interrupt } from "../../../../fibers/resumption.js"
import type { Connection, Transport } from "./Connection.js"
import { readFrames } from "./readFrames.js"

export const serveEffectSocket = (socket: Socket, connect: (transport: Transport) => Connection): Effect.Effect<void> =>
  Effect.gen(function*() {
    const { write } = yield* socket.writer
    const [hasFrame, ended] = [new Microtask.Latch(), new Microtask.Latch()]
    let frame = ""
    let farewell: CloseEvent | undefined
    const connection = connect({
      send: (message) => {
        frame = message
        hasFrame.openUnsafe()
        return false
      },
      close: (code, reason) => {
        if (code !== 1000) farewell = new CloseEvent(code, reason)
        ended.openUnsafe()
      }
    })
    const { link } = connection
    const flush = hasFrame.whenOpen(Effect.suspend(() => {
      const written = write(frame)
      frame = ""
      hasFrame.closeUnsafe()
      return Effect.map(written, () => link.onDrain())
    }))
    const read = readFrames(socket, constVoid, (data) => connection.onFrame(data))
    // nothing waits for these fibers, so a peer that has left cannot hold up the end
    const start = (task: Effect.Effect<unknown, unknown>) =>
      Microtask.forkDetach(Effect.map(Effect.exit(Effect.interruptible(task)), () => link.close(1000, "")))
    const fibers = [yield* start(read), yield* start(Microtask.forever(flush))]
    yield* Effect.exit(Effect.interruptible(ended.await))
    connection.stop()
    // this fiber may be interrupted, so another one writes the reason. A write to a closed Socket never returns
    if (farewell !== undefined) {
      yield* Microtask.awaitFiber(yield* start(Effect.timeout(Effect.exit(write(farewell)), 1_000)))
    }
    for (const fiber of fibers) interrupt(fiber)
  }).pipe(Effect.scoped, Effect.uninterruptible)
