/** The defaults of the optional hooks of a history. */
import type { HistoryModel } from "../SystemModel.js"

export type Hooks<M, H, E, Q, R> = Required<Omit<HistoryModel<M, H, E, Q, R>, "initial" | "onDeliver" | "onSend">>

const same = <H>(history: H): H => history

/** Returns every optional hook. Each result is the next history, even `null`. */
export const hooksOf = <M, H, E, Q, R>(told: HistoryModel<M, H, E, Q, R>): Hooks<M, H, E, Q, R> => ({
  onSendFrom: told.onSendFrom?.bind(told) ?? ((history, envelope) => told.onSend(history, envelope)),
  onEmit: told.onEmit?.bind(told) ?? same,
  onRequest: told.onRequest?.bind(told) ?? same,
  onReply: told.onReply?.bind(told) ?? same,
  onLost: told.onLost?.bind(told) ?? same
})
