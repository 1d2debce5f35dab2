import * as Effect from "effect/Effect"
import * as HttpClient from "effect/http/HttpClient"
import type { HttpClientRequest } from "effect/http/HttpClientRequest"

export * from "effect/http/HttpClient"

export const withTracerDisabledWhen = (is: (request: HttpClientRequest) => boolean) => (self: HttpClient.HttpClient) =>
  HttpClient.transformResponse(self, Effect.provideService(HttpClient.TracerDisabledWhen, is))

export const withTracerPropagation = (isEnabled: boolean) => (self: HttpClient.HttpClient) =>
  HttpClient.transformResponse(self, Effect.provideService(HttpClient.TracerPropagationEnabled, isEnabled))
