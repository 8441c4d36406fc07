import { Chat, useChat } from "@ai-sdk/react";
import { createDurableChatTransport } from "@durable-streams/aisdk-transport";
import { useEffect, useState } from "react";
import { createRoot } from "react-dom/client";

const id = new URLSearchParams(location.search).get("chat") ?? "lobby";
const api = `/api/chat/${encodeURIComponent(id)}`;
const transport = createDurableChatTransport({ api: "/api/chat", reconnectApi: `${api}/stream` });
const chat = new Chat({ id, transport: { ...transport, resumeStreamIsReplay: true } });

// All windows get the questions and the complete answers from here.
new EventSource(api).addEventListener("data", (event) => {
  const news = JSON.parse(event.data).filter((message) => !chat.messages.some(({ id }) => id === message.id));
  chat.messages = [...chat.messages, ...news];
  if (news.at(-1)?.role === "user") chat.resumeStream();
});

function Page() {
  const { messages, sendMessage, resumeStream, status, error } = useChat({ chat });
  const [question, setQuestion] = useState("");
  const offline = error instanceof TypeError; // this is how fetch reports a broken connection
  const busy = offline || status === "submitted" || status === "streaming";

  // The page tries again: to ask, or to read the answer.
  useEffect(() => {
    if (!offline) return;
    const again = () => (messages.at(-1)?.role === "user" ? sendMessage() : resumeStream());
    const timer = setTimeout(again, 1000);
    return () => clearTimeout(timer);
  }, [error]);

  const ask = (event) => {
    event.preventDefault();
    sendMessage({ text: question });
    setQuestion("");
  };
  const stop = () => fetch(`${api}/stream`, { method: "DELETE" });

  return (
    <>
      <h1>Ask</h1>
      <ol id="talk" aria-label="Questions and answers">
        {messages.map(({ id, role, parts }) => (
          <li key={id} className={role === "user" ? "question" : "answer"}>
            {parts.map((part) => part.type === "text" && part.text)}
          </li>
        ))}
      </ol>
      {busy && <button className="stop" onClick={stop}>Stop</button>}
      {error && !offline && <p role="alert">{error.message}</p>}
      <form id="ask" onSubmit={ask}>
        <input id="question" aria-label="Question" placeholder="Ask something" autoComplete="off" required autoFocus
          value={question} onChange={(event) => setQuestion(event.target.value)} />
        <button id="send" disabled={busy}>Ask</button>
      </form>
    </>
  );
}

createRoot(document.getElementById("root")).render(<Page />);
