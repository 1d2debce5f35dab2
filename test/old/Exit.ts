import * as Exit from "effect/Exit"

export * from "../../src/old/Exit.js"

export const getOrElse = (self, orElse) => Exit.isSuccess(self) ? self.value : orElse(self.cause)

export const matchEffect = (self, { onFailure, onSuccess }) => Exit.match(self, { onFailure, onSuccess })
