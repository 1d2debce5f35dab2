import { transportError } from "../../src/server/client/internal/httpErrors.js"

export * from "effect/http"

export const HttpClientError = {
  RequestError: function({ cause, request }) {
    return transportError(request, cause)
  }
}
