// Starts Writ's language server and debugger. writ must be in PATH.
const vscode = require('vscode');
const { LanguageClient } = require('vscode-languageclient/node');

let client;

exports.activate = (context) => {
  context.subscriptions.push(
    vscode.debug.registerDebugAdapterDescriptorFactory('writ', {
      createDebugAdapterDescriptor: () => new vscode.DebugAdapterExecutable('writ', ['debug', '--dap']),
    }),
  );
  const documentSelector = [{ scheme: 'file', pattern: '**/*.{cue,jsonnet,libsonnet,yaml,yml}' }];
  client = new LanguageClient('writ', 'Writ', { command: 'writ', args: ['lsp'] }, { documentSelector });
  return client.start();
};

exports.deactivate = () => client?.stop();
