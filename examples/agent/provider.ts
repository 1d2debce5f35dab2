/** A real model, from any provider that has the Chat Completions API of OpenAI. */
import { OpenAiClient, OpenAiLanguageModel } from "@effect/ai-openai-compat"
import { Config, Layer } from "effect"
import { FetchHttpClient } from "effect/http"

const client = OpenAiClient.layerConfig({
  apiUrl: Config.String("MODEL_URL"),
  apiKey: Config.Redacted("MODEL_KEY").pipe(Config.withDefault(undefined))
})

export const providerOf = (model: string) =>
  OpenAiLanguageModel.layer({ model }).pipe(Layer.provide(client), Layer.provide(FetchHttpClient.layer))
