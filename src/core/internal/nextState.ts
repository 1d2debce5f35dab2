/** The state after an optional handler. It stays if the handler is absent or returns `undefined`. `null` is a state. */
export const nextState = <S>(result: S | undefined, before: S): S => result === undefined ? before : result
